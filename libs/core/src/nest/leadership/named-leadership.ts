/**
 * Leadership of this node in one election by name.
 */
import { ClusterError, type LossReason } from '@nest-cluster/protocol';
import type { LeaderView } from '../../ports/leadership-provider.js';
import { ElectionAcquiredEvent, ElectionChangedEvent, ElectionLostEvent } from './leadership-event.js';
import type { ClusterEvents, ListenerCall } from '../events/cluster-events.js';
import { Leadership } from './leadership.js';
import type { Runtime } from '../../ports/runtime.js';

/** Name of the provider that keeps elections in the registers. */
export const REGISTERS = 'registers';

export class NamedLeadership extends Leadership {
  constructor(
    readonly election: string,
    private readonly events: ClusterEvents,
    runtime: Runtime,
  ) {
    super(runtime);
  }

  override refusal(): ClusterError {
    if (this.holdsWork) return super.refusal();
    if (this.providerName === REGISTERS && this.guarantee === 'best-effort')
      return new ClusterError(
        'CLUSTER_NO_GUARANTEE',
        `the election ${this.election} needs a quorum, and this cluster does not know its size; set size (CLUSTER_SIZE), or see docs/start/choose-a-setup.md`,
      );
    const name = this.leader?.name;
    const who = name === undefined ? 'there is no known leader' : `${name} leads`;
    return new ClusterError('CLUSTER_NOT_LEADER', `this node does not lead ${this.election}; ${who}`);
  }

  protected override reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void {
    this.logger.log(`this node leads ${this.election} (token ${token})`);
    this.events.emit(new ElectionAcquiredEvent(this.election, token, signal, this.runtime.wall()), call);
  }

  protected override reportLost(token: number, reason: LossReason, call?: ListenerCall): void {
    this.logger.log(`this node no longer leads ${this.election} (token ${token}): ${reason}`);
    this.events.emit(new ElectionLostEvent(this.election, token, reason, this.runtime.wall()), call);
  }

  protected override afterEvents(act: () => void): void {
    this.events.afterPending(act);
  }

  protected override reportError(error: unknown): void {
    this.events.emitFailure(error, 'leaderWork', 'leader work', this.election);
  }

  protected override reportLeader(leader: LeaderView | null, previous: LeaderView | null): void {
    this.events.emit(new ElectionChangedEvent(this.election, leader, previous, this.runtime.wall()));
  }
}
