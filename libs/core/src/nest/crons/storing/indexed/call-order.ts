/** Calls that nothing awaits take effect in their order, although each may need several requests (Q2). */
import { ClusterError, TransientMap } from '@nest-cluster/protocol';
import type { Runtime } from '../../../../ports/runtime.js';
import type { StoreLimits } from '../../../options/cluster-options.js';
import { idOf } from '../records.js';
import { within } from '../../../with-timeout.js';

export class CallOrder {
  /** The end of the last call, by its key or by its transaction. A call outside may wait for a transaction, so the two have no order. */
  private readonly last = new TransientMap<string | object, Promise<unknown>>();
  private pending = 0;

  constructor(
    private readonly limits: StoreLimits,
    private readonly runtime: Runtime,
  ) {}

  async run<Result>(
    key: string,
    transaction: object | undefined,
    call: () => Promise<Result>,
  ): Promise<Result> {
    const { writesMax, writeTimeoutMs } = this.limits;
    if (this.pending >= writesMax)
      throw new ClusterError(
        'CLUSTER_STORE_BUSY',
        'too many calls wait for their schedules; nothing was written',
      );
    const line = transaction ?? key;
    const previous = this.last.get(line);
    const late = (): Error =>
      new ClusterError(
        'CLUSTER_BUSY',
        `earlier calls have not ended in time, so ${idOf(key)} was not written`,
      );
    // The calls of a transaction wait for each other however many they are, and each has its own deadline.
    const turn = previous && (transaction ? previous : within(writeTimeoutMs, previous, late, this.runtime));
    const result = turn ? turn.then(call) : call();
    const forget = (): void => void (this.last.get(line) === ended && this.last.delete(line));
    const ended: Promise<unknown> = (previous ? Promise.allSettled([previous, result]) : result).then(
      forget,
      forget,
    );
    this.last.set(line, ended);
    this.pending++;
    try {
      return await result;
    } finally {
      this.pending--;
    }
  }
}
