/**
 * A miss is followed by a write, and each message with writes wakes all other nodes. So on a busy node, a miss waits until the event loop
 * has read its sockets. The requests that arrived together then go on together, and their writes share one message.
 */
import { yieldToLoop, type Runtime } from '@nest-cluster/core/internal';

/** A node is busy after so many misses within so many milliseconds. */
const BUSY = { misses: 256, ms: 2_500 };

export class MissBatches {
  private misses = 0;
  private since = 0;
  private isBusy = false;
  private turn: Promise<void> | undefined;

  constructor(private readonly runtime: Runtime) {}

  /** Returns undefined if the miss goes on at once. */
  joinBatch(): Promise<void> | undefined {
    if (this.misses++ === 0) this.since = this.runtime.mono();
    if (this.misses === BUSY.misses) {
      this.isBusy = this.runtime.mono() - this.since < BUSY.ms;
      this.misses = 0;
    }
    if (!this.isBusy) return undefined;
    return (this.turn ??= yieldToLoop(this.runtime).then(() => (this.turn = undefined)));
  }
}
