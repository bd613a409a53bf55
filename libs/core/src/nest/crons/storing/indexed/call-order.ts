/**
 * Keeps the calls for a schedule in their order even if the application does not await them, although each may need several requests (Q2).
 */
import { ClusterError, TransientMap } from '@nest-cluster/protocol';
import type { Runtime } from '../../../../ports/runtime.js';
import { afterWaiting } from '../../../../ports/wait-clock.js';
import type { StoreLimits } from '../../../options/cluster-options.js';
import { ConcurrencyLimit } from '../../../store/engine/concurrency-limit.js';
import { idOf } from '../keys-and-encoding.js';
import { within } from '../../../with-timeout.js';

export class CallOrder {
  /** The end of the last call, by its key. Such a call may wait for a transaction, so it has no order with those in one. */
  private readonly last = new TransientMap<string, Promise<unknown>>();
  private readonly transactions = new WeakMap<object, ConcurrencyLimit>();
  private pending = 0;

  constructor(
    private readonly limits: StoreLimits,
    private readonly runtime: Runtime,
  ) {}

  /** `width`: the number of calls with this `transaction` that may run at once. */
  async run<Result>(
    key: string,
    transaction: object | undefined,
    call: () => Promise<Result>,
    width = 1,
  ): Promise<Result> {
    if (this.pending >= this.limits.writesMax)
      throw new ClusterError(
        'CLUSTER_STORE_BUSY',
        'too many calls wait for their schedules; nothing was written',
      );
    this.pending++;
    try {
      if (transaction === undefined) return await this.runAfterLast(key, call);
      // The calls of a transaction wait for each other however many they are, and each has its own deadline.
      const limit = this.transactions.get(transaction) ?? new ConcurrencyLimit(width);
      this.transactions.set(transaction, limit);
      return await limit.run(call);
    } finally {
      this.pending--;
    }
  }

  private runAfterLast<Result>(key: string, call: () => Promise<Result>): Promise<Result> {
    const { runtime } = this;
    const previous = this.last.get(key);
    const late = (): Error =>
      new ClusterError(
        'CLUSTER_BUSY',
        `earlier calls have not ended in time, so ${idOf(key)} was not written`,
      );
    const result = previous
      ? within(this.limits.writeTimeoutMs, previous, late, {
          ...runtime,
          after: (ms, act) => afterWaiting(ms, act, runtime),
        }).then(call)
      : call();
    const forget = (): void => void (this.last.get(key) === ended && this.last.delete(key));
    const ended: Promise<unknown> = (previous ? Promise.allSettled([previous, result]) : result).then(
      forget,
      forget,
    );
    this.last.set(key, ended);
    return result;
  }
}
