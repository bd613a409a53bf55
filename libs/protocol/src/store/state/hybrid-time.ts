/**
 * Hybrid logical time (Kulkarni, Demirbas, Madappa, Avva, Leone, OPODIS 2014) in one number: milliseconds since 1970 times
 * 2048, plus a count for events within one millisecond. It follows the wall clock, and is never behind a received time. It only
 * orders concurrent writes (S3). Dots determine which writes are concurrent.
 */

const TICKS_PER_MS = 2_048;

export class HybridTime {
  private last = 0;

  constructor(private readonly skewMaxMs: number) {}

  /** The time for a new write. Later than all earlier times on this node. */
  next(wall: number): number {
    this.last = Math.max(this.last + 1, Math.floor(wall) * TICKS_PER_MS);
    return this.last;
  }

  /** Follows the time of another node, unless it is too far ahead of the wall clock here. */
  see(time: number, wall: number): void {
    if (time > this.last)
      this.last = Math.min(time, Math.max(this.last, (Math.floor(wall) + this.skewMaxMs) * TICKS_PER_MS));
  }
}

/** Converts a hybrid time to milliseconds since 1970. */
export function wallOf(time: number): number {
  return Math.floor(time / TICKS_PER_MS);
}

/** The last hybrid time before this millisecond. A clock that reads it issues only later ones. */
export function timeBefore(wall: number): number {
  return Math.max(0, Math.floor(wall) * TICKS_PER_MS - 1);
}
