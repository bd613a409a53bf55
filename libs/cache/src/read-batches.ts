/**
 * On a busy node, a read waits until the event loop has read its sockets, so the requests that arrived together go on together. A miss is
 * followed by a write, and their writes then share one message. After a hit, their answers leave together, which wakes the clients less.
 */
import { yieldToLoop, type Runtime } from '@nest-cluster/core/internal';

/** A node is busy after so many reads within so many milliseconds. */
const BUSY = { reads: 256, ms: 2_500 };
/** While hits come alone, only one in so many waits, to find out whether that has changed. */
const TRIAL_HITS = 64;

export class ReadBatches {
  private reads = 0;
  private since = 0;
  private isBusy = false;
  private turn: Promise<void> | undefined;
  /** The number of reads in the latest batch. */
  private size = 0;

  constructor(
    private readonly runtime: Runtime,
    private readonly kind: 'hits' | 'misses',
  ) {}

  /** Returns undefined if the read goes on at once. */
  joinBatch(): Promise<void> | undefined {
    if (this.reads++ === 0) this.since = this.runtime.mono();
    if (this.reads === BUSY.reads) {
      this.isBusy = this.runtime.mono() - this.since < BUSY.ms;
      this.reads = 0;
    }
    if (!this.isBusy) return undefined;
    if (this.turn === undefined) {
      if (this.kind === 'hits' && this.size < 2 && this.reads % TRIAL_HITS !== 0) return undefined;
      this.size = 0;
      this.turn = yieldToLoop(this.runtime).then(() => (this.turn = undefined));
    }
    this.size++;
    return this.turn;
  }
}
