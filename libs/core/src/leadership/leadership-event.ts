/** Events about the leader of the cluster, and about the leaders of elections by name. */
import type { LossReason } from '@nest-cluster/protocol';
import type { LeaderView } from '../backend/leadership-provider.js';

/**
 * The leader changed, as far as this node knows. Only `ClusterLeadership.isLeader()` on the leader itself is
 * authoritative.
 */
export class LeaderChangedEvent {
  readonly type = 'leaderChanged';
  constructor(
    /** The new leader; null if none is known. */
    readonly leader: LeaderView | null,
    /** The previous leader; null if none was known. */
    readonly previous: LeaderView | null,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/**
 * This node became the leader. `token` grows with each term. `signal` aborts before the term ends. If it has aborted
 * and the lease is renewed after all, a `LeadershipLostEvent` follows, and then this event with the same token and a new signal.
 */
export class LeadershipAcquiredEvent {
  readonly type = 'leadershipAcquired';
  constructor(
    /** Fencing token of the term. Pass it to the resources that the leader changes. */
    readonly token: number,
    /** Aborts when the term ends. */
    readonly signal: AbortSignal,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}

  /** Omits the signal, which has no meaning outside this process. */
  toJSON(): object {
    return { type: this.type, token: this.token, at: this.at };
  }
}

/** This node stopped leading. Its signals have already aborted. */
export class LeadershipLostEvent {
  readonly type = 'leadershipLost';
  constructor(
    /** Fencing token of the ended term. */
    readonly token: number,
    /** Why the term ended. */
    readonly reason: LossReason,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** This node became the leader of an election by name. The fields are those of `LeadershipAcquiredEvent`. */
export class ElectionAcquiredEvent {
  readonly type = 'electionAcquired';
  constructor(
    /** Name of the election. */
    readonly election: string,
    /** Fencing token of the term. Pass it to the resources that the leader changes. */
    readonly token: number,
    /** Aborts when the term ends. */
    readonly signal: AbortSignal,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}

  /** Omits the signal, which has no meaning outside this process. */
  toJSON(): object {
    return { type: this.type, election: this.election, token: this.token, at: this.at };
  }
}

/** This node stopped leading an election by name. Its signals have already aborted. */
export class ElectionLostEvent {
  readonly type = 'electionLost';
  constructor(
    /** Name of the election. */
    readonly election: string,
    /** Fencing token of the ended term. */
    readonly token: number,
    /** Why the term ended. */
    readonly reason: LossReason,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** The leader of an election by name changed. Only nodes that are candidates in the election emit this. */
export class ElectionChangedEvent {
  readonly type = 'electionChanged';
  constructor(
    /** Name of the election. */
    readonly election: string,
    /** The new leader; null if none is known. */
    readonly leader: LeaderView | null,
    /** The previous leader; null if none was known. */
    readonly previous: LeaderView | null,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module '../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** The leader changed. */
    readonly leaderChanged: LeaderChangedEvent;
    /** This node became the leader. */
    readonly leadershipAcquired: LeadershipAcquiredEvent;
    /** This node stopped leading. */
    readonly leadershipLost: LeadershipLostEvent;
    /** This node became the leader of an election by name. */
    readonly electionAcquired: ElectionAcquiredEvent;
    /** This node stopped leading an election by name. */
    readonly electionLost: ElectionLostEvent;
    /** The leader of an election by name changed. */
    readonly electionChanged: ElectionChangedEvent;
  }
}
