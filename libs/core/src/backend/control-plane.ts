/**
 * The control plane as the application's main thread sees it. Membership and leadership run in a worker
 * thread or inline. Everything here is a snapshot or a message; only the lease is shared memory.
 */
import type {
  Address,
  Eagerness,
  Incarnation,
  NodeEvent,
  NodeInfo,
  NodeView,
  VoterCommand,
} from '@nest-cluster/protocol';
import type { DialFailure, RejectReason, TransportCounters } from './transport.js';

/** Controls membership and leadership of one node. */
export interface ControlPlane {
  /** Binds and listens. Resolves with this node's own info. Contacts no peer yet. */
  listen(): Promise<NodeInfo>;
  /** Joins the cluster and starts to call the listeners, in this order. */
  start(...listeners: readonly ControlPlaneListener[]): void;
  /** The latest view. Replaced as a whole on change. */
  view(): ClusterView;
  /** Dials the addresses that discovery found. `isAnswer`: these are all that it knows now. `isAnnounced`: they may dial first. */
  contacts(addresses: readonly Address[], isAnswer?: boolean, isAnnounced?: boolean): void;
  /** Changes the voters. */
  voters(command: VoterCommand): void;
  /** Changes the advertised host of this node. IPv6 in brackets. */
  move(host: string): void;
  /** Ends this node's term, if it leads. */
  stepDown(): void;
  /** While on, this node votes, but does not run for the lease. */
  standBack?(isOn: boolean): void;
  /** How this incarnation runs for the lease from now on. */
  setEagerness?(eagerness: Eagerness): void;
  /** @internal The leader with this incarnation shuts down. */
  expectHandover?(leader: Incarnation): void;
  /** Reports that no leader work of this term is running any more. */
  workEnded(token: number): void;
  /**
   * End of this node's lease in `monotonicMs()`, read from shared memory; 0 when it does not lead. With
   * a token, 0 also for any other term.
   */
  leadsUntil(token?: number): number;
  /** Fencing token of this node's term; 0 when it has none. */
  token(): number;
  /** Reads the counters. */
  counters(): Promise<ControlPlaneCounters>;
  /**
   * Leaves the cluster. Resolves when the peers were notified. The plane still listens, and `rejoin` is
   * possible.
   */
  leave(): Promise<void>;
  /** Rejoins after `leave` as a new incarnation, under another name or with the id of another directory if one is given. */
  rejoin(name?: string, directory?: string): Promise<NodeInfo>;
  /** Closes everything that this plane owns: links, listener, timers, worker. */
  close(): Promise<void>;
}

/** Callbacks of a control plane. Each listener implements those that it needs. */
export interface ControlPlaneListener {
  /** Something changed in the cluster. */
  event?(event: NodeEvent): void;
  /** The view changed. Called before the events that belong to the change. */
  viewed?(view: ClusterView): void;
  /** Input or peers were rejected. Called at most once per reason and second, with the count since. */
  rejected?(reason: RejectReason, detail: string, count: number): void;
  /** The worker died and was replaced. Leadership is lost, and this node is a new incarnation. */
  restarted?(self: NodeInfo, cause: Error): void;
}

/** The cluster as one node sees it at one moment. */
export interface ClusterView extends NodeView {
  /** This node. */
  readonly self: NodeInfo;
}

/** Counters of a control plane since its start. */
export interface ControlPlaneCounters {
  /** Traffic of its links. */
  readonly transport: TransportCounters;
  /** Rejections by reason. */
  readonly rejected: Readonly<Partial<Record<RejectReason, number>>>;
  /** Addresses whose last dial failed, latest last; at most 32. */
  readonly failedDials?: readonly { readonly address: Address; readonly failure: DialFailure }[];
  /** Number of answered probes. Readers use it to see how many of `probeSeconds` are new. */
  readonly probesAnswered: number;
  /** Round-trip times of the latest answered probes, in seconds, newest last; at most 1,024. */
  readonly probeSeconds: readonly number[];
  /** How long the main thread has made no progress, in seconds. */
  readonly mainThreadLagSeconds: number;
}
