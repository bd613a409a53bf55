/** Calls the method for a claimed run, under the lease or as a stand-in, and aborts the run when that right ends. */
import {
  ClusterError,
  definitionOfRun,
  wasPostponed,
  type StoredRun,
  type Placement,
  type SchedulerEffect,
} from '@nest-cluster/protocol';
import { Samples } from '../../support/samples.js';
import { endOf } from '../../methods/application-call.js';
import { currentWork, endFence, runTick, runWork, watchSignalUse } from '../../leadership/current-work.js';
import type { LeaderWork } from '../../leadership/leader-term.js';
import { watchGates } from '../../methods/method-gate.js';
import { describeSpan, isTracing, traced } from '../../telemetry/traced.js';
import type { JobMethod, JobParts } from './job-parts.js';
import type { JobRun, RunOutcome } from './job-run.js';
import { watchLease } from './lease-watch.js';
import { RunFences } from './run-fence.js';
import type { RunOwners } from './run-owners.js';
import { createTick } from './run-tick.js';

/** The run from which a call comes. */
export interface CallingRun extends LeaderWork {
  readonly key: string;
  readonly claim: StoredRun;
  readonly run: JobRun;
}

type RunEffect = Extract<SchedulerEffect, { readonly type: 'run' }>;

/** Interval at which a run without a lease checks that its node reaches a quorum, in milliseconds. */
const QUORUM_CHECK_MS = 100;
/** Further outages during one tick use attempts, because its runs may cause them. */
const OUTAGES_MAX = 5;

export class MethodCaller {
  /** Number of the current runs that began without the lease, because the leader did not run the method. */
  standInRuns = 0;
  /** Time between an instant and the start of its run. */
  readonly delays = new Samples();
  readonly fences: RunFences;

  constructor(
    private readonly method: JobMethod,
    private readonly parts: Pick<
      JobParts,
      'leadership' | 'records' | 'runtime' | 'clock' | 'quarantine' | 'graceMs'
    >,
    private readonly owners: RunOwners,
    private readonly findPlacement: () => Placement,
  ) {
    this.fences = new RunFences(parts, owners);
  }

  /** The run of this method from which the current call comes, if there is one. */
  get callingRun(): CallingRun | undefined {
    return currentWork(this) as CallingRun | undefined;
  }

  performRun(run: JobRun, effect: RunEffect): RunOutcome | Promise<RunOutcome> {
    const { leadership, runtime } = this.parts;
    // A tick that never begins twice has no later attempt.
    const fence =
      this.method.rules.guarantee === 'atMostOnce' ? undefined : this.fences.createFence(run, effect);
    if (fence) run.afterMethod((hasFailed) => endFence(fence, hasFailed, runtime));
    const perform = (token: number, abortIfLost: () => void): Promise<RunOutcome> =>
      run.perform(
        (work) => {
          const calling: CallingRun = Object.assign(work, {
            key: effect.name,
            claim: effect.run,
            run,
            waits: run.waits,
          });
          return runWork(this, calling, () => this.callMethod(effect, calling), fence);
        },
        token,
        this.method.timeoutMs,
        abortIfLost,
      );
    const led = this.method.runsOnAny
      ? undefined
      : leadership.attempt((lease, token) => {
          let abortAt = Infinity;
          const abortIfLost = (): void => {
            if (!lease.aborted || run.isAborted) return;
            if (!run.hasPendingAbort && !leadership.isSuspended && leadership.holds(token))
              return run.abort('stopped', lease.reason);
            if (!run.hasPendingAbort) {
              const reason = this.judgeLate(run, effect.name, effect.run);
              run.deferAbort(() => run.abort(reason, lease.reason));
              abortAt = runtime.mono() + this.parts.graceMs;
              run.watchRight(() => runtime.every(QUORUM_CHECK_MS, abortIfLost));
            }
            if (runtime.mono() >= abortAt || !this.mayOutlastLease(run)) run.abortIfPending();
          };
          run.watchRight(() => watchLease(lease, abortIfLost));
          return perform(token, abortIfLost);
        }, 'run');
    if (led?.isDone) return led.result;
    if (this.findPlacement().role !== 'standIn' || !this.owners.reachesQuorum())
      return { result: 'notStarted' };
    const judgeQuorum = this.owners.watchQuorum();
    const abort = (): void => {
      if (!run.isAborted)
        run.abort(
          this.judgeLate(run, effect.name, effect.run),
          new ClusterError('CLUSTER_MINORITY', 'this node does not reach a quorum'),
        );
    };
    const abortIfLost = (): void => {
      const quorum = judgeQuorum();
      // The abort stays pending when the links are back, because the method may clean up before it throws their error.
      if (quorum === 'doubted') run.deferAbort(abort);
      if (quorum === 'lost') abort();
    };
    run.watchRight(() => runtime.every(QUORUM_CHECK_MS, abortIfLost));
    if (this.method.runsOnAny) return perform(0, abortIfLost);
    this.standInRuns++;
    return perform(0, abortIfLost).finally(() => this.standInRuns--);
  }

  /** On an engine, no other node takes a run over while the session of its node lasts (C20). */
  private mayOutlastLease({ lapse, hasLeaderSignal }: JobRun): boolean {
    const needsLease = this.method.isLeaderOnly || hasLeaderSignal || lapse?.type === 'block';
    return !needsLease && this.owners.awaitsBlocks && this.owners.reachesQuorum();
  }

  /** A late lease, session or lock uses no attempt, unless the run itself seems to be the cause (C18). */
  private judgeLate(run: JobRun, key: string, claim: StoredRun): 'lapse' | 'countedLapse' {
    if (this.method.rules.guarantee === 'atMostOnce') return 'countedLapse';
    const { quarantine, runtime } = this.parts;
    // A block from before the run must not count for its threshold.
    const ms = Math.min(quarantine?.loop.measureBlock() ?? 0, Math.ceil(runtime.mono() - run.claimedAt) + 1);
    run.lapse = ms === 0 ? { type: 'outage' } : { type: 'block', ms };
    const isSuspect =
      run.lapse.type === 'block'
        ? claim.blocks && quarantine.isAlone(key)
        : (claim.outages ?? 0) >= OUTAGES_MAX;
    return isSuspect ? 'countedLapse' : 'lapse';
  }

  private callMethod({ name: key, run, record }: RunEffect, work: CallingRun): unknown {
    const tick = (work.run.tick = createTick(this.method.key, key, record, run, work));
    const { job, scheduledAt, isManual } = tick;
    watchSignalUse(() => {
      work.run.hasLeaderSignal = true;
      // The method may return on that signal before the next check ends its grace (C20).
      work.run.abortIfPending();
    });
    watchGates(this.method.declaration, tick, (gate, wait) =>
      work.run.passGate(gate, wait, work.signal, () => this.judgeLate(work.run, key, run)),
    );
    if (!isManual && !wasPostponed(run)) this.delays.add(Math.max(0, this.parts.clock.now() - scheduledAt));
    const call = (): unknown => endOf(this.method.handle(tick), tick);
    const isOnce = this.method.isLeaderOnly && this.method.rules.guarantee === 'atMostOnce';
    const isNextDue = (): boolean => this.parts.clock.now() >= (record.nextAt ?? Infinity);
    const handle = isOnce ? (): unknown => runTick(isNextDue, call) : call;
    if (!isTracing()) return handle();
    // The name of a schedule is data of the application.
    const attributes = { 'nest_cluster.tick': `${job}@${new Date(scheduledAt).toISOString()}` };
    return traced(`cron ${job}`, { attributes, parent: '', link: definitionOfRun(record)?.trace }, () => {
      work.run.traceId = describeSpan()?.split('-')[1] ?? null;
      return handle();
    });
  }
}
