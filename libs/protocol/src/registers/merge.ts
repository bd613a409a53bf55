/**
 * Merges two states of which neither includes the other (V5). The result is the winner's state, with what only the loser has changed.
 * These registers get new revisions above those of both, so the loser's locks cannot be renewed, and end with their time to live.
 */
import type { Incarnation } from '../node.js';
import {
  BAR_VALUE,
  barOf,
  COMMIT_MARK,
  ELECTIONS_BAR,
  isBar,
  isElection,
  isLock,
  measureSessions,
  ROSTER,
  isRenewable,
} from './keys.js';
import { differByRestarts, isForgotten, joined, outranks, seenUntil, type Side } from './lineage.js';
import type { RegisterOptions } from './machine.js';
import type { Conflict } from './message.js';
import { isBefore, sizeOf, type Copied } from './register-table.js';
import { RegisterFill } from './room.js';
import { versionInMark } from './commit-mark.js';

export interface WholeState extends Side {
  readonly copies: ReadonlyMap<string, Copied>;
}

export interface Merging {
  readonly leader: Incarnation;
  readonly term: number;
  /** Higher than the versions of both states. */
  readonly version: number;
  readonly options: RegisterOptions;
}

/**
 * The state that needs nothing of the other one; undefined if they must be merged. A crash leaves changes on some disks that no
 * quorum had. An ordinary restart drops them, and reports nothing (V11).
 */
export function findSufficient(one: WholeState, other: WholeState): WholeState | undefined {
  if (!differByRestarts(one, other)) return undefined;
  const [earlier, later] = isBefore(one.position, other.position) ? [one, other] : [other, one];
  return hasAcknowledgedAfter(earlier, seenUntil(earlier, later)) ? undefined : later;
}

function hasAcknowledgedAfter({ copies }: WholeState, version: number): boolean {
  const mark = copies.get(COMMIT_MARK);
  if (mark) return versionInMark(mark.register) > version;
  // Earlier releases wrote no mark, so any of their changes may have been acknowledged.
  return [...copies.values()].some(
    ({ key, register }) => key !== ROSTER && register.revision > version && !isRenewable(key, register),
  );
}

export function merged(
  own: WholeState,
  other: WholeState,
  merging: Merging,
): WholeState & { readonly conflicts: readonly Conflict[] } {
  const [winner, loser] = outranks(other, own) ? [other, own] : [own, other];
  const [winnerSeen, loserSeen] = [seenUntil(winner, loser), seenUntil(loser, winner)];
  // A renewal changes no revision, so such a register may be in use on either side.
  const isChanged = ({ key, register }: Copied, seen: number): boolean =>
    register.revision > seen || isRenewable(key, register);
  // A volume returns after a year. The keys that only it has were most likely deleted, so they are reported, and not taken.
  const takesNothing = isForgotten(loser, winner);
  const result = new Result(merging);
  for (const copy of winner.copies.values())
    if (isChanged(copy, winnerSeen) || loser.copies.has(copy.key)) result.keep(copy);
  const conflicts: Conflict[] = [];
  for (const copy of loser.copies.values()) {
    const { key, register: dropped } = copy;
    const rival = winner.copies.get(key);
    if (isBar(key)) result.bar(key, dropped.ttlMs);
    if (isBar(key) || !isChanged(copy, loserSeen)) continue;
    if (!takesNothing && (rival === undefined || !isChanged(rival, winnerSeen)) && result.hasRoomFor(copy))
      result.add(copy);
    else if (rival?.register.value !== dropped.value || rival.register.revision !== dropped.revision) {
      if (dropped.revision > loserSeen) conflicts.push({ key, kept: rival?.register, dropped });
      if (isLock(key)) result.bar(barOf(key), dropped.ttlMs);
    }
  }
  // The leader of a dropped term may be cut off, and a candidate cannot tell the register that remains from a released one (L1).
  if (conflicts.some(({ key }) => isElection(key))) {
    const sessionMs = measureSessions(Array.from(loser.copies, ([key, { register }]) => [key, register]));
    if (sessionMs > 0) result.bar(ELECTIONS_BAR, sessionMs);
  }
  const { copies, version } = result;
  return {
    copies,
    conflicts,
    position: { term: merging.term, version },
    lineage: joined(winner, loser, merging.leader, version),
  };
}

class Result {
  readonly copies = new Map<string, Copied>();
  version: number;
  private readonly fill = new RegisterFill();

  constructor(private readonly merging: Merging) {
    this.version = merging.version;
  }

  keep(copy: Copied): void {
    this.fill.addBytes(copy.key, this.growthBy(copy));
    this.copies.set(copy.key, copy);
  }

  hasRoomFor(copy: Copied): boolean {
    return this.fill.hasRoomFor(copy.key, this.growthBy(copy), this.merging.options.bytesMax);
  }

  add(copy: Copied): void {
    this.keep({ ...copy, register: { ...copy.register, revision: ++this.version } });
  }

  bar(key: string, forMs: number): void {
    const ttlMs = Math.max(forMs, this.copies.get(key)?.register.ttlMs ?? 1);
    this.add({ key, register: { value: BAR_VALUE, ttlMs, revision: 0 } });
  }

  private growthBy({ key, register }: Copied): number {
    return sizeOf(key, register) - sizeOf(key, this.copies.get(key)?.register);
  }
}
