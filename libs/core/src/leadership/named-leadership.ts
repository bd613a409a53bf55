/**
 * Leadership of this node in one election by name.
 */
import { ClusterError, type LossReason, type OpenRole } from '@nest-cluster/protocol';
import type { LeadershipProvider, LeaderView } from '../backend/leadership-provider.js';
import { ElectionAcquiredEvent, ElectionChangedEvent, ElectionLostEvent } from './leadership-event.js';
import type { ListenerCall } from '../node/events/event-dispatcher.js';
import { NodeLeadership } from './node-leadership.js';
import { inCleanContext } from '../support/clean-context.js';
import { inBackground, pause } from '../support/runtime.js';
import type { ElectionParts } from './term-keeper.js';

/** Name of the provider that keeps elections in the registers. */
export const REGISTERS = 'registers';

/** Longest time for which running calls delay the move of an open election, in milliseconds. Only the calls for its id wait meanwhile. */
const OPEN_CALLS_MS = 10_000;
const CONFIRM_AGAIN_MS = 250;

export class NamedLeadership extends NodeLeadership {
  /** Set while the election is open for the whole cluster. */
  openingId: string | undefined;
  /** Asks the cluster whether that opening still holds. The copy of this node may lag, and nobody may begin closed work (L20). */
  private confirm: (() => Promise<boolean>) | undefined;
  /** This node goes first in an election that no node can have led before, and has not begun yet (L21). */
  isNew = false;
  isClosed = false;
  /** The owner has named an heir for the term with this token. */
  bequeathedToken = 0;
  /** A lease that is no term yet, because `confirm` has not answered. */
  private unconfirmed:
    | { readonly provider: LeadershipProvider; readonly token: number; readonly wait: AbortController }
    | undefined;

  constructor(
    readonly election: string,
    parts: ElectionParts,
    /** Undefined unless this node has entered only because the election is open. */
    readonly role?: OpenRole,
  ) {
    super(parts);
  }

  /** Each new term first waits for `confirm`, unless an earlier opening has given one. */
  requireConfirmation(confirm: () => Promise<boolean>): void {
    this.confirm ??= confirm;
  }

  forgetOpening(): void {
    this.openingId = this.confirm = undefined;
  }

  override refusal(): ClusterError {
    if (this.isClosed)
      return new ClusterError('CLUSTER_NOT_LEADER', `the election ${this.election} is closed`);
    if (this.holdsWork) return super.refusal();
    if (this.provider?.name === REGISTERS && this.guarantee === 'best-effort')
      return new ClusterError(
        'CLUSTER_NO_GUARANTEE',
        `the election ${this.election} needs a quorum, and this cluster does not know its size; set size (CLUSTER_SIZE), or see docs/start/choose-a-setup.md`,
      );
    const name = this.leader?.name;
    const who = name === undefined ? 'there is no known leader' : `${name} leads`;
    return new ClusterError('CLUSTER_NOT_LEADER', `this node does not lead ${this.election}; ${who}`);
  }

  override resign(why: string): void {
    this.unconfirmed?.provider.stepDown();
    super.resign(why);
  }

  override resumeCalls(): void {
    if (!this.isClosed) super.resumeCalls();
  }

  override withdraw(why: string): Promise<void> {
    this.confirm = undefined;
    return super.withdraw(why);
  }

  protected override get callsMs(): number {
    return this.openingId === undefined ? super.callsMs : OPEN_CALLS_MS;
  }

  protected override acquired(provider: LeadershipProvider, token: number): void {
    const { confirm } = this;
    if (confirm === undefined || this.candidacy.isEnding) return super.acquired(provider, token);
    const wait = new AbortController();
    this.unconfirmed = { provider, token, wait };
    void inCleanContext(async () => {
      while (!wait.signal.aborted) {
        const isOpen = await confirm().catch(() => undefined);
        if (wait.signal.aborted) return;
        if (isOpen === false || this.isClosed) return provider.stepDown();
        if (isOpen) {
          this.unconfirmed = undefined;
          return super.acquired(provider, token);
        }
        await pause(CONFIRM_AGAIN_MS, wait.signal, inBackground(this.runtime));
      }
    });
  }

  protected override lost(token: number, reason: LossReason): void {
    const { unconfirmed } = this;
    if (unconfirmed?.token !== token) return super.lost(token, reason);
    this.unconfirmed = undefined;
    unconfirmed.wait.abort();
    unconfirmed.provider.workEnded(token);
  }

  override async stop(): Promise<void> {
    await super.stop();
    this.unconfirmed?.wait.abort();
    this.unconfirmed = undefined;
  }

  protected override reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void {
    this.logger.log(`this node leads ${this.election} (token ${token})`);
    this.events.emit(new ElectionAcquiredEvent(this.election, token, signal, this.runtime.wall()), call);
  }

  protected override reportLost(token: number, reason: LossReason, cause: string, call?: ListenerCall): void {
    const text = `this node no longer leads ${this.election} (token ${token}): ${cause}`;
    // The owner of an id drops a connection, which its users notice.
    if ((reason === 'expired' || reason === 'providerFailed') && this.openingId !== undefined)
      this.logger.warn(`${text}. To outlast such a delay, raise CLUSTER_LEASE_MS, or leaseMs of the engine`);
    else this.logger.log(text);
    this.events.emit(new ElectionLostEvent(this.election, token, reason, this.runtime.wall()), call);
  }

  protected override reportError(error: unknown): void {
    this.events.emitFailure(error, 'leaderWork', 'leader work', this.election);
  }

  protected override reportLeader(leader: LeaderView | null, previous: LeaderView | null): void {
    this.events.emit(new ElectionChangedEvent(this.election, leader, previous, this.runtime.wall()));
  }
}
