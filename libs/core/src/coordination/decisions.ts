/**
 * Operations that the leader decides (K1, K2), with errors for applications. Used by conditional writes and locks.
 */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError, isUp, type RegisterOperation, type RegisterOutcome } from '@nest-cluster/protocol';
import { callRegister, type RegisterTable } from '../backend/membership-and-registers.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import {
  OWN_LEADERSHIP,
  REGISTER_TABLE,
  RESOLVED_OPTIONS,
  RUNTIME,
  EMBEDDED_REGISTERS,
} from '../node/tokens.js';
import { FailingCalls } from '../node/warnings/failing-calls.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import { settlesWithin } from '../support/with-timeout.js';
import { LoopBudget } from '../support/loop-budget.js';
import { SharedLimits } from '../node/warnings/shared-limits.js';
import { LocalNode } from '../node/local-node.js';
import { CallBudget } from './call-budget.js';
import type { EmbeddedRegisters } from '../channels/embedded-registers.js';
import type { MainLeadership } from '../leadership/main-leadership.js';

/** An outcome that the leader has decided. */
export type Decided = Extract<RegisterOutcome, { readonly type: 'done' | 'conflict' }>;

/** The calls of the application that began between two stages of the shutdown. */
interface Calls {
  open: number;
  ended?: () => void;
}

/** Interval in which a node that shuts down checks whether its calls can still succeed, in milliseconds. */
const CHECK_MS = 100;

@Injectable()
export class Decisions {
  readonly turn: LoopBudget;
  readonly budget: CallBudget;
  private readonly failing: FailingCalls;
  private calls: Calls = { open: 0 };
  private earlierCalls: Promise<unknown> | undefined;

  constructor(
    @Inject(REGISTER_TABLE) readonly registers: RegisterTable,
    /** Only for the embedded store, which keeps its conditional entries there. */
    @Inject(EMBEDDED_REGISTERS) readonly embedded: EmbeddedRegisters,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(SharedLimits) private readonly limits: SharedLimits,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RUNTIME) readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.turn = new LoopBudget(runtime);
    this.budget = new CallBudget(limits);
    this.failing = new FailingCalls('conditional writes and locks', warnings, runtime);
    node.register('decisions', {
      machine: embedded,
      drain: (timeoutMs) => this.finish(timeoutMs),
      settle: (timeoutMs) => this.finish(timeoutMs),
      finish: (timeoutMs) => this.finishLast(timeoutMs),
      left: () => (this.earlierCalls = undefined),
    });
  }

  /** Name of the leader, for events. */
  get leaderName(): string {
    return this.leadership.leader?.name ?? '';
  }

  /**
   * Rejects with `CLUSTER_NO_GUARANTEE`, `CLUSTER_NO_LEADER` and `CLUSTER_BUSY`, and nothing was written. Rejects with
   * `CLUSTER_QUORUM_UNAVAILABLE` if it may have been written.
   */
  execute(
    operation: RegisterOperation,
    signal?: AbortSignal,
    { allowsBestEffort = false } = {},
  ): Promise<Decided> {
    const decided = new Promise<Decided>((resolve, stop) => {
      this.check(operation.type !== 'read', allowsBestEffort);
      const timeoutMs = this.timeoutOf(operation);
      const settle = (outcome: RegisterOutcome): void => {
        if (outcome.type === 'done' && operation.type !== 'read') this.failing.noteSuccess();
        if (outcome.type === 'done' || outcome.type === 'conflict') resolve(outcome);
        else stop(this.errorOf(outcome, timeoutMs));
      };
      if (signal === undefined) this.registers.begin(operation, timeoutMs, { settle, stop });
      else callRegister(this.registers, operation, timeoutMs, signal).then(settle, stop);
    });
    return this.turn.spend(decided);
  }

  /** False if two nodes may lead, unless the application accepts that. */
  get hasGuarantee(): boolean {
    return (
      !this.leadership.isStarted ||
      this.leadership.guarantee !== 'best-effort' ||
      this.registers.acceptsBestEffort === true
    );
  }

  /** Throws if this node cannot ask the leader. */
  check(writes: boolean, allowsBestEffort = false): void {
    if (writes && this.options.role === 'observer')
      throw new ClusterError(
        'CLUSTER_OBSERVER',
        'an observer cannot write or take locks; use a member, or start this node as a member (CLUSTER_ROLE)',
      );
    const { bestEffortAdvice } = this.registers;
    if (!allowsBestEffort && !this.hasGuarantee)
      throw new ClusterError(
        'CLUSTER_NO_GUARANTEE',
        `${bestEffortAdvice ? 'locks' : 'conditional writes and locks'} are refused, because the guarantee of leadership is best-effort. ${this.leadership.limits.join(' ')} ${bestEffortAdvice ?? ''}`.trim(),
      );
    if (this.registers.isRunning) return;
    throw new ClusterError(
      'CLUSTER_NOT_STARTED',
      this.node.state === 'new'
        ? 'this node is not in the cluster yet, because it joins after onModuleInit; use schedules, locks and conditional writes in onApplicationBootstrap or later'
        : 'this node is not in the cluster, because it has left or its application has stopped',
    );
  }

  timeoutOf(operation: RegisterOperation): number {
    return this.options.store.writeTimeoutMs + (operation.type === 'write' ? operation.waitMs : 0);
  }

  /** A lease has been granted, for which `execute()` is not called. */
  noteGrant(): void {
    this.failing.noteSuccess();
  }

  errorOf(outcome: Exclude<RegisterOutcome, Decided>, waitedMs: number): ClusterError {
    const error = this.explainOutcome(outcome, waitedMs);
    this.failing.noteFailure(error);
    return error;
  }

  private explainOutcome(outcome: Exclude<RegisterOutcome, Decided>, waitedMs: number): ClusterError {
    const cause = this.registers.explainFailure?.();
    if (outcome.type === 'unknown')
      return new ClusterError(
        'CLUSTER_QUORUM_UNAVAILABLE',
        cause ??
          'the leader did not acknowledge the operation in time; it may have been executed: read the key to find out',
      );
    if (outcome.reason === 'disk')
      return new ClusterError(
        'CLUSTER_DISK_FAILED',
        'nothing was written: the disk of this node has failed, and too few others work',
      );
    if (outcome.reason === 'noLeader')
      return new ClusterError(
        'CLUSTER_NO_LEADER',
        cause ?? `no leader was reachable for ${Math.round(waitedMs)} ms; nothing was written`,
      );
    this.limits.refused('registers');
    return new ClusterError('CLUSTER_BUSY', this.registers.overloadCause);
  }

  /** Makes a call of the application, which may need several operations. A shutdown waits for it. */
  async track<Result>(call: () => Promise<Result>): Promise<Result> {
    const { calls } = this;
    calls.open++;
    try {
      return await call();
    } finally {
      if (--calls.open === 0) calls.ended?.();
    }
  }

  /** Waits only for the calls that have begun. Under load, there is no moment without any. */
  private async finish(timeoutMs: number): Promise<void> {
    const { calls, runtime } = this;
    this.calls = { open: 0 };
    const ended = new Promise<void>((resolve) => (calls.open === 0 ? resolve() : (calls.ended = resolve)));
    this.earlierCalls = Promise.all([this.earlierCalls, ended]);
    this.abandonWithoutQuorum();
    const cancel = runtime.every(CHECK_MS, () => this.abandonWithoutQuorum());
    await settlesWithin(timeoutMs, this.earlierCalls, runtime);
    cancel();
  }

  /** Calls that have outlasted an earlier stage may be endless, and are not awaited again. */
  private async finishLast(timeoutMs: number): Promise<void> {
    this.earlierCalls = undefined;
    if (this.calls.open > 0) await this.finish(timeoutMs);
  }

  /** No leader will answer, for example because all nodes stop (N6). */
  private abandonWithoutQuorum(): void {
    const view = this.node.running?.plane.view();
    if (
      view !== undefined &&
      this.leadership.leader === null &&
      view.members.filter(isUp).length < view.quorum
    )
      this.registers.abandon('this node leaves the cluster, and sees no quorum');
  }
}
