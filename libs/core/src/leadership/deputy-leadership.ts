/** The term of one leader-only method that the leader of the cluster lacks, and has left to a deputy (L24). `deputies` drives it. */
import type { LossReason } from '@nest-cluster/protocol';
import { attachCall, type ListenerCall } from '../node/events/event-dispatcher.js';
import { LeadershipAcquiredEvent, LeadershipLostEvent } from './leadership-event.js';
import { NodeLeadership } from './node-leadership.js';
import type { ElectionParts } from './term-keeper.js';

/** Only the handlers of that method get the event, because this node does not lead the cluster. */
export interface DeputyEvent {
  readonly deputy: DeputyLeadership;
  readonly event: LeadershipAcquiredEvent | LeadershipLostEvent;
}

const deputies = new WeakMap<object, DeputyLeadership>();

/** Undefined for an event of an election. */
export function findDeputyOf(event: object): DeputyLeadership | undefined {
  return deputies.get(event);
}

export class DeputyLeadership extends NodeLeadership {
  constructor(
    readonly label: string,
    private readonly emit: (event: DeputyEvent) => void,
    parts: ElectionParts,
  ) {
    super(parts);
  }

  /** This node runs the job of the method now. */
  get isRunningJob(): boolean {
    return this.findTerm(this.lastToken)?.hasRun === true;
  }

  /** One handler ends the work of both methods, so this one steps down too, and keeps its lease for as long as the other one does. */
  endWith(other: DeputyLeadership): void {
    const [term, handler] = [this.findTerm(this.lastToken), { label: other.label, hasSignal: true }];
    term?.beginHandler(handler);
    void other.unsettled.settled().then(() => term?.endHandler(handler));
    // All handlers must see the other loss first, or each lease could wait for the other.
    queueMicrotask(() => this.resign(`its work ends with that of ${other.label}`));
  }

  protected override reportAcquired(token: number, signal: AbortSignal, call: ListenerCall): void {
    this.logger.log(`this node runs ${this.label} for the leader, which lacks it (token ${token})`);
    this.report(new LeadershipAcquiredEvent(token, signal, this.runtime.wall()), call);
  }

  protected override reportLost(token: number, reason: LossReason, cause: string, call?: ListenerCall): void {
    this.logger.log(`this node no longer runs ${this.label} for the leader (token ${token}): ${cause}`);
    this.report(new LeadershipLostEvent(token, reason, this.runtime.wall()), call);
  }

  protected override reportError(error: unknown): void {
    this.events.emitFailure(error, 'leaderWork', this.label);
  }

  protected override reportLeader(): void {}

  private report(event: DeputyEvent['event'], call: ListenerCall | undefined): void {
    deputies.set(event, this);
    attachCall(event, call);
    this.emit({ deputy: this, event });
  }
}

const mains = new WeakMap<NodeLeadership, NodeLeadership>();

/** The election behind a result of `followLeadership`, or else the argument. */
export function mainOf(leadership: NodeLeadership): NodeLeadership {
  return mains.get(leadership) ?? leadership;
}

/** For a holder that keeps one object: each use goes to whatever `find` returns at that moment. */
export function followLeadership(main: NodeLeadership, find: () => NodeLeadership): NodeLeadership {
  const follower = new Proxy(main, {
    get: (_main, key) => {
      const current = find();
      const value: unknown = Reflect.get(current, key);
      return typeof value === 'function' ? value.bind(current) : value;
    },
  });
  mains.set(follower, main);
  return follower;
}
