/** Writes the changes that calls of the application make, in their order. It knows whether a call comes from a hook or a run. */
import { Once } from '../support/once.js';
import type { Runtime } from '../support/runtime.js';
import { afterFences } from '../leadership/current-work.js';
import { LoopBudget } from '../support/loop-budget.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { CallOrder, type Release } from './call-order.js';
import type { CallingRun } from './running/method-caller.js';
import type { CronJobs } from './running/cron-jobs.js';
import type { RecordCache } from './storing/record-cache.js';
import { type Change, handlerKeyOf, idOf, methodKeyOf, scheduleKeyOf } from './storing/keys-and-encoding.js';
import { codeOf, messageOf } from '../support/unknown-value.js';
import type { LocalNode } from '../node/local-node.js';
import type { StoreLimits } from '../options/cluster-options.js';

/** Longest wait of a bootstrap hook for the cluster, the wait that needs no explanation, and the pause after a refusal of a new leader. */
const FIRST_LEADER_MS = 300_000;
const USUAL_MS = 2_000;
const RETRY_MS = 100;
/** Errors of a cluster that has not formed yet. Nothing was written. */
const NOT_YET: readonly unknown[] = ['CLUSTER_NO_LEADER', 'CLUSTER_STORE_NOT_READY'];

export type Call<Result> = () => Promise<Result>;

export class CallWriter {
  readonly budget: LoopBudget;
  readonly order: CallOrder;
  private readonly waitWarning = new Once();

  constructor(
    private readonly jobs: CronJobs,
    private readonly records: RecordCache,
    private readonly node: LocalNode,
    private readonly runtime: Runtime,
    limits: StoreLimits,
  ) {
    this.order = new CallOrder(limits, runtime);
    this.budget = new LoopBudget(runtime);
  }

  /** Makes a call for one schedule in its turn. A schedule is read from the store, so it needs no copy. */
  admit<Result>(handler: string, name: string, call: Call<Result>, onlyReads = false): Promise<Result> {
    const { isInHooks } = this;
    const repeat = (): Promise<Result> => this.repeatAtStart(scheduleKeyOf(handler, name), call, isInHooks);
    return this.order.run(handlerKeyOf(handler), name, repeat, onlyReads);
  }

  /** Makes a call after all earlier ones for a job or a whole handler, and not before this node knows that method. */
  admitWide<Result>(
    key: string,
    call: Call<Result>,
    isKnown: () => boolean,
    release?: Release,
  ): Promise<Result> {
    const { order, records, isInHooks } = this;
    const repeat = (): Promise<Result> => this.repeatAtStart(key, call, isInHooks);
    const begin = (): Promise<Result> => records.awaitCopy(isKnown)?.then(repeat) ?? repeat();
    return this.budget.spend(order.runWide(key, (earlier) => order.follow(earlier(), begin), release));
  }

  get isInHooks(): boolean {
    return !this.node.isOpen && this.node.state === 'member' && !this.node.shutdown.hasBegun;
  }

  /** The run of this record, or of any schedule of this handler, from which the current call comes. */
  callingRun(key: string): CallingRun | undefined {
    const calling = (this.jobs.all.get(key) ?? this.jobs.all.get(methodKeyOf(key)))?.caller.callingRun;
    return calling && (calling.key === key || methodKeyOf(calling.key) === key) ? calling : undefined;
  }

  changeRecord(
    key: string,
    change: Change,
    creates = false,
    transaction?: object,
  ): Promise<ReturnType<Change>> {
    const { records } = this;
    if (!transaction) return afterFences(() => records.change(key, change, creates));
    return records.index.within(transaction, key, (step) =>
      this.repeatAtStart(key, () => afterFences(() => records.change(key, change, creates, step))),
    );
  }

  /** At a first deploy, the other nodes or the engine may come minutes later. An error in a hook would end this process before they can meet it. */
  async repeatAtStart<Result>(key: string, call: Call<Result>, isFromHook = false): Promise<Result> {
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
        if (runtime.mono() >= since + USUAL_MS && this.waitWarning.isFirst())
          new TextLogger('ClusterCrons').warn(
            `the start waits up to five minutes until the cluster can store ${idOf(key)}: ${messageOf(error)}`,
          );
        const { gate } = this.node;
        const lacking = code === 'CLUSTER_NO_LEADER' ? 'leader' : 'store';
        if (gate.has(lacking)) await new Promise<void>((resolve) => runtime.after(RETRY_MS, resolve));
        else await gate.until(lacking, { ms: USUAL_MS });
      }
    }
  }
}
