/** Warns once if the calls of this node keep missing their turns. They then fall far below their limit, and nothing fails (Z3). */
import { Once } from '../support/once.js';
import { shorten } from '../support/printable.js';
import { TextLogger } from '../telemetry/text-logger.js';

/** Misses that are closer together count as one, because one block of the event loop wakes many calls late. In milliseconds. */
const TOGETHER_MS = 50;
/** So many misses within this time are a pattern, if fewer than three turns were met for each. */
const PATTERN = { misses: 10, withinMs: 10_000, metPerMiss: 3 };

export class MissedTurns {
  private since = -Infinity;
  private missedAt = -Infinity;
  private misses = 0;
  private met = 0;
  private readonly warning = new Once();

  noteMet(): void {
    this.met++;
  }

  noteMissed(key: string, mono: number): void {
    if (mono < this.missedAt + TOGETHER_MS) return;
    if (mono > this.since + PATTERN.withinMs) [this.since, this.misses, this.met] = [mono, 0, 0];
    this.missedAt = mono;
    if (++this.misses < PATTERN.misses || this.met >= PATTERN.metPerMiss * this.misses) return;
    if (!this.warning.isFirst()) return;
    new TextLogger('ClusterRateLimiter').warn(
      `calls keep missing their turns of the rate limit ${shorten(key)}, because this process is busy, so they fall below the limit. Set or raise its burst`,
    );
  }
}
