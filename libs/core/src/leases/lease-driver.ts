/**
 * One candidacy for the lease of a register, from start to stop. Executes the effects of the state machine with
 * one timer, one request at a time and one watch, and closes them at the end.
 */
import {
  LeaseMachine,
  leaseTiming,
  NO_GRANT,
  type LeaseChange,
  type LeaseEffect,
  type LeaseGrant,
  type LeaseInput,
  type LeaseRecord,
  type LeaseTiming,
} from '@nest-cluster/protocol';
import type { OwnLeadershipListener, LeadershipSelf, LeaderView } from '../backend/leadership-provider.js';
import type { OwnLeaseRegister } from '../backend/lease-register.js';
import { pause, type BackgroundRuntime, type Cancel } from '../support/runtime.js';
import { retryAfterOf, messageOf, stackOf } from '../support/unknown-value.js';
import { requestInTime } from './request-in-time.js';
import { POLLED_ONLY, RequestLog } from './request-log.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { Stepper } from '../support/machine-driver.js';

/** Number of conflicts in a row that other nodes cannot have caused. */
const CONFLICTS_MAX = 5;

const ACTIONS = {
  read: 'be read',
  create: 'be created',
  update: 'be updated',
  watch: 'be watched',
};
type Action = keyof typeof ACTIONS;

export class LeaseDriver {
  grant: LeaseGrant = NO_GRANT;
  leader: LeaderView | null = null;
  private readonly logger = new TextLogger('ClusterLeadership');
  private readonly timing: LeaseTiming;
  readonly machine: LeaseMachine;
  private readonly closing = new AbortController();
  private readonly stepper: Stepper<LeaseInput, LeaseEffect>;
  /** Conflicts since the last write or change of the leader. */
  private conflicts = 0;
  private callOff: Cancel = () => undefined;
  private watching: Promise<void> | undefined;
  private readonly requestLog: RequestLog<Action>;
  private readonly stopped = Promise.withResolvers<void>();

  constructor(
    private readonly register: OwnLeaseRegister,
    leaseMs: number,
    self: LeadershipSelf,
    private readonly listener: OwnLeadershipListener,
    private readonly runtime: BackgroundRuntime,
    /** Called after each request that succeeded. */
    private readonly answered: () => void = () => undefined,
  ) {
    const timing = leaseTiming(leaseMs);
    // Without a watch, the others notice a renewal or a release at their next read.
    const polled = { pollMs: timing.renewMs, holdOffMs: timing.holdOffMs + timing.renewMs };
    this.timing = {
      ...timing,
      ...(register.watch === undefined && polled),
      keepsBeat: register.isBatched,
      // In a mesh, only the polls show that the connection for a takeover works.
      eventsReplaceReads: register.eventsReplaceReads && register.excludesMesh,
    };
    this.machine = new LeaseMachine(
      listener.listed ? { ...self, keepsList: true } : self,
      this.timing,
      runtime.random,
    );
    this.stepper = new Stepper(
      this.machine,
      { carryOut: (effect) => this.perform(effect), failed: (error) => this.failed(error) },
      runtime,
    );
    this.requestLog = new RequestLog(this.logger, register.subject, ACTIONS);
  }

  start(): void {
    this.watching = this.watch();
    this.take({ type: 'tick' });
  }

  /** Releases the lease if no work is running, and stops. */
  async stop(): Promise<void> {
    this.take({ type: 'stop' });
    await this.stopped.promise;
    this.closing.abort();
    this.callOff();
    await this.watching;
  }

  take(input: LeaseInput): void {
    this.stepper.feed(input);
    this.callOff();
    const wait = this.machine.nextDeadline() - this.runtime.clocks().mono;
    if (this.closing.signal.aborted || wait === Infinity) return;
    this.callOff = this.runtime.after(wait, () => this.take({ type: 'tick' }));
  }

  private failed(error: Error): void {
    const { token } = this.grant;
    this.grant = NO_GRANT;
    this.closing.abort();
    this.stopped.resolve();
    this.logger.error(
      `this node no longer tries to acquire ${this.register.subject}; restart the process: ${error.message}`,
      stackOf(error),
    );
    this.perform({ type: 'lost', token, reason: 'expired' });
    this.perform({ type: 'leader', leader: null });
  }

  private perform(effect: LeaseEffect): void {
    switch (effect.type) {
      case 'read':
        return void this.answer('read', (signal) => this.read(signal));
      case 'write':
        return void this.answer(effect.change.base ? 'update' : 'create', (signal) =>
          this.write(effect.change, signal),
        );
      case 'grant':
        this.grant = effect.grant;
        return;
      case 'listed':
        return this.notify(() => this.listener.listed?.(effect.kept));
      case 'acquired':
        return this.notify(() => this.listener.acquired(effect.token));
      case 'lost':
        return this.notify(() => this.listener.lost(effect.token, effect.reason));
      case 'leader':
        this.leader = effect.leader;
        this.conflicts = 0;
        return this.notify(() => this.listener.leaderChanged(effect.leader));
      case 'stuck':
        return this.logStuck(effect.isStuck);
      case 'stopped':
        this.stopped.resolve();
    }
  }

  private async answer(kind: Action, request: (signal: AbortSignal) => Promise<LeaseInput>): Promise<void> {
    try {
      const input = await (this.register.isBatched
        ? request(this.closing.signal)
        : requestInTime(request, this.timing.requestTimeoutMs, this.runtime));
      this.answered();
      if (input.type === 'conflict') this.logConflict(kind);
      else this.requestLog.succeeded(kind);
      if (input.type === 'written') this.conflicts = 0;
      this.take(input);
    } catch (error) {
      this.requestLog.failed(kind, error);
      const retryAfterMs = retryAfterOf(error);
      this.take({ type: 'failed', ...(retryAfterMs !== undefined && { retryAfterMs }) });
    }
  }

  private async read(signal: AbortSignal): Promise<LeaseInput> {
    const state = await this.register.read(signal);
    if (!this.isExcludedBy(state.lease)) return { type: 'read', ...state };
    throw new Error(
      'it belongs to nodes with the option engine. Set CLUSTER_ENGINE on this node too, or see docs/deploy/one-url.md for the way back',
    );
  }

  /** G7 */
  private isExcludedBy(lease: LeaseRecord | null | undefined): boolean {
    return lease?.excludesMesh === true && !this.register.excludesMesh;
  }

  private async write(change: LeaseChange, signal: AbortSignal): Promise<LeaseInput> {
    const lease = await this.register.write(change, signal);
    return lease === 'conflict' ? { type: 'conflict' } : { type: 'written', lease };
  }

  /** The watch only saves time, so all its failures are temporary. */
  private async watch(): Promise<void> {
    const { register, closing, runtime, timing } = this;
    while (register.watch !== undefined && !closing.signal.aborted) {
      try {
        await register.watch((lease) => {
          this.requestLog.succeeded('watch');
          this.take({ type: 'noticed', lease: this.isExcludedBy(lease) ? undefined : lease });
        }, closing.signal);
      } catch (error) {
        if (!closing.signal.aborted) this.requestLog.failed('watch', error, POLLED_ONLY);
      }
      await pause(timing.renewMs, closing.signal, runtime);
    }
  }

  private notify(listener: () => void): void {
    try {
      listener();
    } catch (error) {
      this.logger.error('a listener for leadership failed', stackOf(error) ?? messageOf(error));
    }
  }

  private logConflict(kind: Action): void {
    if (++this.conflicts < CONFLICTS_MAX) return;
    this.requestLog.failed(kind, new Error('another program changes it all the time'));
  }

  private logStuck(isStuck: boolean): void {
    const { subject, tokenPlace = 'record' } = this.register;
    if (!isStuck) return this.logger.log(`the token of ${subject} can be raised again`);
    this.logger.error(
      `the fencing token of ${subject} cannot be raised, so no node can lead after the current leader: remove its ${tokenPlace}`,
    );
  }
}
