/**
 * A node with a disk ends its incarnation with the id of its directory (R2). So each list, lease and link that names a process also
 * says whose data it has. A directory that loses its data gets a new id.
 */
import type { Incarnation } from './node.js';

/** Number of hexadecimal digits of an id, and of the part of such an incarnation that stays random. */
const DIGITS = 12;
const MARK = 'd15cd15c';

/** This random incarnation, for a process on the directory with this id. */
export function onDirectory(drawn: Incarnation, directory: string): Incarnation {
  return `${drawn.slice(0, DIGITS)}${MARK}${directory}` as Incarnation;
}

/** A new id from the random part of an incarnation. */
export function directoryFrom(incarnation: Incarnation): string {
  return incarnation.slice(0, DIGITS);
}

/** The id of the directory of a process; undefined if it has no disk. */
export function directoryOf(incarnation: Incarnation): string | undefined {
  return incarnation.startsWith(MARK, DIGITS) ? incarnation.slice(-DIGITS) : undefined;
}

/** What has the data of a process: its directory, or else its own memory. */
export function homeOf(incarnation: Incarnation): string {
  return directoryOf(incarnation) ?? incarnation;
}
