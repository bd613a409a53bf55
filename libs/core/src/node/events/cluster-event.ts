/**
 * Event classes for handlers and listeners. Each node emits events in the order in which it observed the
 * changes. They are classes, so a decorated handler can name its parameter type without a type-only import.
 * `at` is this node's wall clock in milliseconds.
 *
 * `nodeUp` and `nodeDown` are about other nodes only and alternate strictly for each of them (M1). There are
 * no events about changes before the start of this node. Nodes that were up already are reported by `nodeUp`.
 */
import type { ClusterState, DownReason, Member, MergeReport, NodeInfo } from '@nest-cluster/protocol';

/** Another node is up. */
export class NodeUpEvent {
  readonly type = 'nodeUp';
  constructor(
    /** The node that is up. */
    readonly node: NodeInfo,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** Another node is down: it left (`left`) or stopped answering (`failed`). */
export class NodeDownEvent {
  readonly type = 'nodeDown';
  constructor(
    /** The node that is down. */
    readonly node: NodeInfo,
    /** `left` after a regular shutdown, `failed` if it stopped answering. */
    readonly reason: DownReason,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** The status of another node has changed, or this node has gained or lost its direct connection to it. */
export class NodeChangedEvent {
  readonly type = 'nodeChanged';
  /** The member's node. */
  readonly node: NodeInfo;
  constructor(
    /** The member after the change. */
    readonly member: Member,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {
    this.node = member.node;
  }
}

/** The state of the cluster changed to `green`, `yellow` or `red`, as this node sees it. */
export class ClusterStateChangedEvent {
  readonly type = 'stateChanged';
  constructor(
    /** The new state. */
    readonly state: ClusterState,
    /** The previous state. */
    readonly previous: ClusterState,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/**
 * Nodes that were declared failed are reachable again with the same incarnation, so there was a partition. `sides` lists the names of the nodes that are known so far, this node's side first.
 */
export class PartitionDetectedEvent {
  readonly type = 'partitionDetected';
  constructor(
    /** Id for `ClusterStore.diff` and `resolve`. */
    readonly partition: string,
    /** Node names of each side, this node's side first. */
    readonly sides: readonly (readonly string[])[],
    /** The stores stay separate until an operator chooses. */
    readonly isWaiting: boolean,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** The stores of the sides are merged. The counts describe the effect on this node. */
export class PartitionHealedEvent {
  readonly type = 'partitionHealed';
  /** Number of keys whose values this node took from other sides. */
  readonly merged: number;
  /** Number of keys that several sides had written. */
  readonly conflicts: number;
  /** Number of keys that this node deleted because other sides had. */
  readonly deletes: number;
  /** Number of changes of this side that were dropped in favour of another side. */
  readonly dropped: number;
  /** Some of the keys with conflicts. */
  readonly conflictKeys: readonly string[];
  /** Some of the keys with dropped changes. */
  readonly droppedKeys: readonly string[];

  constructor(
    /** Id of the partition, as in `PartitionDetectedEvent`. */
    readonly partition: string,
    /** Node names of each side, this node's side first. */
    readonly sides: readonly (readonly string[])[],
    report: MergeReport,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {
    this.merged = report.merged;
    this.conflicts = report.conflicts;
    this.deletes = report.deletes;
    this.dropped = report.dropped;
    this.conflictKeys = report.conflictKeys;
    this.droppedKeys = report.droppedKeys;
  }
}

/**
 * An older process that is still running has this node's name. This node is not a member and keeps retrying.
 */
export class NameTakenEvent {
  readonly type = 'nameTaken';
  constructor(
    /** The process with the name. */
    readonly holder: NodeInfo,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** The name of this node is free again, so it is a member. */
export class NameFreedEvent {
  readonly type = 'nameFreed';
  constructor(
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** More nodes are up than `size` allows for, so the quorum grew. */
export class QuorumRaisedEvent {
  readonly type = 'quorumRaised';
  constructor(
    /** The new quorum. */
    readonly quorum: number,
    /** Number of counted nodes. */
    readonly nodes: number,
    /** The configured `size`. */
    readonly size: number,
    /** Wall clock of this node when it happened, in milliseconds since 1970. */
    readonly at: number,
  ) {}
}

/** All events by type, for `ClusterEvents.subscribe` and `@OnClusterEvent`. Each feature adds its own. */
export interface ClusterEventMap {
  /** Another node is up. */
  readonly nodeUp: NodeUpEvent;
  /** Another node is down. */
  readonly nodeDown: NodeDownEvent;
  /** A member is suspected, degraded or healthy again. */
  readonly nodeChanged: NodeChangedEvent;
  /** The state of the cluster changed. */
  readonly stateChanged: ClusterStateChangedEvent;
  /** A partition ended; its sides can reach each other. */
  readonly partitionDetected: PartitionDetectedEvent;
  /** The stores of the sides are merged. */
  readonly partitionHealed: PartitionHealedEvent;
  /** The name of this node is taken, so it is not a member. */
  readonly nameTaken: NameTakenEvent;
  /** The name of this node is free again, so it is a member. */
  readonly nameFreed: NameFreedEvent;
  /** More nodes are up than expected, so the quorum grew. */
  readonly quorumRaised: QuorumRaisedEvent;
}

/** The types of all events. */
export type ClusterEventType = keyof ClusterEventMap;
/** Any event of the cluster or its store. */
export type ClusterEvent = ClusterEventMap[ClusterEventType];
