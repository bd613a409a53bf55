/** The report that acknowledged conditional writes, locks or job records are lost, or may be. */

/** A key that two clusters have decided independently. */
export interface LostDecision {
  /** `entry`: a conditional entry of the store. `job`: the record of a scheduled job. */
  readonly kind: 'entry' | 'lock' | 'job' | 'election';
  /** Its key or name. */
  readonly key: string;
  /** The value that stays; undefined if the key is absent now. */
  readonly kept: unknown;
  /** The value that was acknowledged as well, and is gone. */
  readonly dropped: unknown;
}

/** Conditional writes, locks or records of jobs may be lost. Each node that is connected to the leader gets this event. */
export class DecisionsLostEvent {
  readonly type = 'decisionsLost';
  constructor(
    /**
     * `merged`: two clusters have met. `votersLost`: the cluster continues without voters that may have had the last changes.
     * `restarted`: no node has the state of the cluster that held the lease before.
     */
    readonly cause: 'merged' | 'votersLost' | 'restarted',
    /** What a merge has dropped. A long list is divided among several events. */
    readonly conflicts: readonly LostDecision[],
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

declare module '../node/events/cluster-event.js' {
  interface ClusterEventMap {
    /** Conditional writes, locks or job records are lost, or may be. */
    readonly decisionsLost: DecisionsLostEvent;
  }
}
