/** Writes the changes that calls of the application make, in their order. It knows whether a call comes from a hook or a run. */
import type { Runtime } from '../../ports/runtime.js';
import { LoopBudget } from '../loop-budget.js';
import { TextLogger } from '../text-logger.js';
import type { BulkCalls } from './bulk-calls.js';
import type { CallingRun } from './running/method-caller.js';
import type { CronJobs } from './running/cron-jobs.js';
import type { TransactionStep } from './storing/indexed/transaction-calls.js';
import type { RecordCache } from './storing/record-cache.js';
import { type Change, idOf, methodKeyOf } from './storing/keys-and-encoding.js';
import { codeOf, messageOf } from '../../ports/unknown-value.js';
import type { LocalNode } from '../node/local-node.js';

/** Longest wait of a bootstrap hook for the cluster, the wait that needs no explanation, and the pause between attempts. */
const FIRST_LEADER_MS = 300_000;
const USUAL_MS = 2_000;
const RETRY_MS = 100;
/** Errors of a cluster that has not formed yet. Nothing was written. */
const NOT_YET: readonly unknown[] = ['CLUSTER_NO_LEADER', 'CLUSTER_STORE_NOT_READY'];

export class CallWriter {
  readonly budget: LoopBudget;
  private hasExplainedWait = false;

  constructor(
    private readonly jobs: CronJobs,
    private readonly records: RecordCache,
    private readonly node: LocalNode,
    private readonly runtime: Runtime,
    readonly bulk: BulkCalls,
  ) {
    this.budget = new LoopBudget(runtime);
  }

  /** Makes a call for this job or handler in its turn, and gives the event loop its share. */
  admit<Result>(name: string, call: () => Promise<Result>, isKnown?: () => boolean): Promise<Result> {
    return this.budget.spend(this.records.firstCopy.admit(name, call, isKnown));
  }

  get isInHooks(): boolean {
    return !this.node.isOpen && this.node.state === 'member' && !this.node.shutdown.hasBegun;
  }

  callingRun(key: string): CallingRun | undefined {
    const calling = this.jobs.all.get(methodKeyOf(key))?.caller.callingRun;
    return calling?.key === key ? calling : undefined;
  }

  changeRecord(
    key: string,
    change: Change,
    creates = false,
    transaction?: object,
  ): Promise<ReturnType<Change>> {
    const call = (step?: TransactionStep): Promise<ReturnType<Change>> =>
      this.repeatAtStart(key, () => this.records.change(key, change, creates, step));
    return transaction
      ? this.records.index.within(transaction, key, call)
      : this.bulk.runAfterEarlier(key, call);
  }

  /** At a first deploy, the other nodes or the engine may come minutes later. An error in a hook would end this process before they can meet it. */
  async repeatAtStart<Result>(
    key: string,
    call: () => Promise<Result>,
    isFromHook = this.records.firstCopy.turn?.isFromHook,
  ): Promise<Result> {
    const { runtime } = this;
    const since = runtime.mono();
    const deadline = isFromHook || this.isInHooks ? since + FIRST_LEADER_MS : 0;
    for (;;) {
      const { awaitsEngine } = this.records;
      try {
        return await call();
      } catch (error) {
        const code = codeOf(error);
        const isEarly = NOT_YET.includes(code) || (awaitsEngine && code === 'CLUSTER_STORE_UNAVAILABLE');
        if (!isEarly || runtime.mono() >= deadline || this.node.shutdown.hasBegun) throw error;
        if (!this.hasExplainedWait && runtime.mono() >= since + USUAL_MS) {
          this.hasExplainedWait = true;
          new TextLogger('ClusterCrons').warn(
            `the start waits up to five minutes until the cluster can store ${idOf(key)}: ${messageOf(error)}`,
          );
        }
        await new Promise<void>((resolve) => runtime.after(RETRY_MS, resolve));
      }
    }
  }
}
