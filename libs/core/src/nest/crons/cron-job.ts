/**
 * One job on this node: executes what its state machine decides. The job outlives an incarnation of the node, because its method may
 * still be running when the node enters the cluster again.
 */
import {
  createJob,
  isUp,
  type Claimant,
  type CronRun,
  type JobChange,
  type JobEffect,
  type JobInput,
  type JobMachine,
  type JobOutcome,
  type JobPlan,
  type RunResult,
} from '@nest-cluster/protocol';
import { Samples } from '../../planes/index.js';
import { codeOf, messageOf } from '../../ports/unknown-value.js';
import type { Cluster } from '../cluster.js';
import type { ClusterClock } from '../coordination/cluster-clock.js';
import type { Decisions } from '../coordination/decisions.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { traced } from '../tracing/traced.js';
import type { Cancel, Runtime } from '../../ports/runtime.js';
import { ClusterTick } from './cron-event.js';
import { decoded, knownRecord, writeOf } from './records.js';

export interface JobParts {
  readonly decisions: Decisions;
  readonly leadership: ClusterLeadership;
  readonly cluster: Cluster;
  readonly clock: ClusterClock;
  readonly runtime: Runtime;
}

export interface JobListener {
  decided(change: JobChange): void;
  ended(result: RunResult, error: unknown): void;
  /** The record could not be read or written. It is tried again. */
  failed(error: unknown): void;
}

type Write = Extract<JobEffect, { readonly type: 'write' }>;

interface Outcome {
  readonly result: RunResult;
  readonly error?: unknown;
}

/** Maximum length of a recorded error message. */
const MESSAGE_CHARS_MAX = 1_000;
/** The node is not in the cluster, so no write can succeed. */
const LEFT: readonly string[] = ['CLUSTER_STOPPED', 'CLUSTER_NOT_STARTED'];

export class CronJob {
  private readonly machine: JobMachine;
  private timer: Cancel | undefined;
  private isOpen = false;
  /** This node since its last start. */
  private self: Claimant = { node: '', owner: '' };
  private becameIdle: () => void = () => undefined;
  /** Runs on this node by their result, and ticks that this node found missed. */
  readonly counts = { done: 0, failed: 0, interrupted: 0, missed: 0 };
  /** Time between an instant and the start of its run. */
  readonly delays = new Samples();
  /** Settles when the method has ended. */
  working: Promise<unknown> | undefined;

  constructor(
    readonly name: string,
    readonly plan: JobPlan,
    /** Class and method. */
    readonly label: string,
    private readonly handle: (tick: ClusterTick) => unknown,
    private readonly parts: JobParts,
    private readonly listener: JobListener,
  ) {
    const { cluster, clock, decisions, leadership } = parts;
    const countOthers = (): number => cluster.nodes.filter(isUp).length - 1;
    this.machine = createJob({
      plan,
      self: () => this.self,
      // While a renewal of the lease is overdue, no work may begin.
      leads: () =>
        this.isOpen && leadership.isLeader() && !leadership.isSuspended && clock.isSure(countOthers),
      isUp: (incarnation) => cluster.nodes.some((node) => node.incarnation === incarnation && isUp(node)),
      register: () => knownRecord(decisions, name),
    });
  }

  start(): void {
    const { name, incarnation } = this.parts.cluster.self;
    this.self = { node: name, owner: incarnation };
    this.isOpen = true;
    this.review();
  }

  /** Starts no more runs. */
  stop(): void {
    this.isOpen = false;
    this.schedule();
  }

  /** Called when something has changed. */
  review(): void {
    if (this.isOpen) this.feed({ type: 'changed' });
  }

  /** Resolves when no run is under way, and the last result is recorded. */
  idle(): Promise<void> {
    return new Promise((resolve) => {
      this.becameIdle = resolve;
      this.schedule();
    });
  }

  private feed(input: JobInput): void {
    const now = { mono: this.parts.runtime.mono(), wall: this.parts.clock.now() };
    this.attempt(() => {
      for (const effect of this.machine.step(input, now)) this.attempt(() => this.carryOut(effect));
    });
    this.schedule();
  }

  /** An error must not end the process, or the job. */
  private attempt(act: () => void): void {
    try {
      act();
    } catch (error) {
      this.failed(error);
    }
  }

  private failed(error: unknown): void {
    if (this.isOpen && this.parts.leadership.isLeader()) this.listener.failed(error);
  }

  private schedule(): void {
    this.timer?.();
    const { machine, isOpen } = this;
    if (machine.isIdle) this.becameIdle();
    const deadline = machine.nextDeadline();
    if (deadline === Infinity || (machine.isIdle && !isOpen)) return;
    const waitMs = Math.max(0, Math.ceil(deadline - this.parts.runtime.mono()));
    this.timer = this.parts.runtime.background(waitMs, () => this.feed({ type: 'tick' }));
  }

  private carryOut(effect: JobEffect): void {
    switch (effect.type) {
      case 'write':
        return void this.write(effect);
      case 'decided':
        this.counts.missed += effect.change.missed?.count ?? 0;
        return this.listener.decided(effect.change);
      case 'run':
        return void this.run(effect.run);
    }
  }

  private async write(effect: Write): Promise<void> {
    this.feed({ type: 'answered', outcome: await this.outcomeOf(effect) });
  }

  private async outcomeOf({ record, revision, isResult }: Write): Promise<JobOutcome> {
    const { decisions } = this.parts;
    try {
      const write = writeOf(this.name, record, revision);
      const { type, register } = await decisions.execute(write, undefined, { allowsBestEffort: true });
      return { type, register: decoded(register) };
    } catch (error) {
      if (!isResult) this.failed(error);
      return { type: LEFT.includes(codeOf(error) ?? '') ? 'left' : 'failed' };
    }
  }

  private async run(run: CronRun): Promise<void> {
    const working = this.work(run);
    this.working = working;
    const { result, error } = await working;
    this.working = undefined;
    if (result !== 'notStarted') this.counts[result]++;
    this.attempt(() => this.listener.ended(result, error));
    const message = error === undefined ? null : messageOf(error).slice(0, MESSAGE_CHARS_MAX);
    this.feed({ type: 'ended', result, error: message });
  }

  private async work(run: CronRun): Promise<Outcome> {
    const { scheduledAt, missed, attempt, isManual } = run;
    if (!this.isOpen) return { result: 'notStarted' };
    let signal: AbortSignal | undefined;
    const work = this.parts.leadership.attempt(async (aborts, token) => {
      signal = aborts;
      const tick = new ClusterTick(this.name, scheduledAt, missed, attempt, isManual, token, aborts);
      const span = { attributes: { 'nest_cluster.tick': tick.id }, parent: '' };
      await traced(`cron ${this.name}`, span, () => this.handle(tick));
    });
    if (!work.isDone) return { result: 'notStarted' };
    if (!isManual) this.delays.add(Math.max(0, this.parts.clock.now() - scheduledAt));
    try {
      await work.result;
      return { result: 'done' };
    } catch (error) {
      return signal?.aborted === true ? { result: 'interrupted' } : { result: 'failed', error };
    }
  }
}
