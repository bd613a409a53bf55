/**
 * Links between nodes, as both planes see them. Implemented over TCP in `mesh/links`, and in memory for tests.
 *
 * Guarantees: a link is reported only after both sides are authenticated (W1) and belong to one cluster (W6).
 * Frames on a link arrive whole and in order, or not at all. At most one link per peer incarnation is
 * reported; when two nodes dial each other at once, both keep the same link. All peer input is bounded before
 * memory is allocated (W5).
 */
import type { Address, Incarnation, NodeInfo } from '@nest-cluster/protocol';

/** The backlog at which a transport reports `drained`, in bytes. */
export const DRAINED_BYTES = 64 * 1024;

/** Links to peers. A link carries frames whole and in order. */
export interface Transport {
  /** Binds and listens. Resolves with the port. Rejects with `CLUSTER_BIND_FAILED`. */
  listen(): Promise<{ readonly port: number }>;
  /**
   * Starts to accept links and to report them. `self` goes into every handshake. A second call with another
   * incarnation ends all links without a report.
   */
  start(self: NodeInfo, listener: TransportListener): void;
  /**
   * Connects. Ends in `opened` or `dialFailed`, or in neither when the peer turns out to be linked already.
   * Ignored while another dial to this address is in progress.
   */
  dial(address: Address): void;
  /**
   * Queues a frame. All frames of one turn of the event loop leave in one write. Dropped when there is no
   * link.
   */
  send(to: Incarnation, frame: Uint8Array): void;
  /** Closes the link. The default mode is `flush`. */
  closeLink(incarnation: Incarnation, mode?: CloseMode): void;
  /**
   * Marks a link as suspect. It stays until it is replaced by the next successful dial. Without the mark, a
   * dial never replaces a link.
   */
  markSuspect?(incarnation: Incarnation): void;
  /** Changes this node's info in future handshakes. Existing links stay. */
  updateSelf?(self: NodeInfo): void;
  /** Bytes queued for this peer that the kernel has not taken yet. */
  backlog(incarnation: Incarnation): number;
  /** Traffic of all links together, and of each open link. */
  counters(): TransportCounters;
  /** Closes the listener and all links. Resolves when nothing is open any more. */
  close(): Promise<void>;
}

/** Callbacks of a transport. */
export interface TransportListener {
  /** A link to this peer opened. The handshake has authenticated it. */
  opened(peer: NodeInfo): void;
  /** The link to this peer closed. */
  closed(incarnation: Incarnation): void;
  /** The dial to this address failed. */
  dialFailed(address: Address, failure: DialFailure): void;
  /** A dial has reached this peer. Without this call, a founding takes 5 s if peers advertise other addresses than the dialled ones. */
  reached?(address: Address, incarnation: Incarnation): void;
  /** A frame arrived from this peer. */
  frame(from: Incarnation, frame: Uint8Array): void;
  /**
   * The backlog for this peer had reached 64 KiB, and is below that again. A transport with a backlog must report this each time,
   * because the node holds further frames back until then.
   */
  drained?(incarnation: Incarnation): void;
  /**
   * Input or a peer was rejected. Counted for the application; input of unauthenticated callers is never an
   * error.
   */
  rejected(reason: RejectReason, detail: string): void;
}

/**
 * `refused`: nothing listens there. `unreachable`: no answer in time. `rejected`: one side turned the other
 * down. `self`: the address is this node's own.
 */
export type DialFailure = 'refused' | 'unreachable' | 'rejected' | 'self';

/** Why input or a peer was rejected. Label of `cluster_frames_rejected_total`. */
export type RejectReason =
  | 'unknownKey'
  | 'plainText'
  | 'tls'
  | 'certificate'
  | 'handshakeTimeout'
  | 'handshakeInvalid'
  | 'otherCluster'
  | 'otherSettings'
  | 'otherVersion'
  | 'frameTooLarge'
  | 'frameInvalid'
  | 'tooManyLinks'
  | 'backlogFull'
  | 'gossipForged'
  | 'gossipReplayed'
  | 'gossipInvalid'
  | 'gossipOtherCluster'
  | 'registryInvalid';

/** Traffic since the start of the node, in bytes. */
export interface TransportCounters {
  /** Bytes received. */
  readonly bytesIn: number;
  /** Bytes sent. */
  readonly bytesOut: number;
  /** Traffic of each open link, for the traffic view of the dashboard. */
  readonly links: readonly {
    readonly incarnation: Incarnation;
    readonly bytesIn: number;
    readonly bytesOut: number;
  }[];
}

/** `flush` sends all queued frames first. `abort` discards them, including those that the kernel would retransmit. */
export type CloseMode = 'flush' | 'abort';

/** Creates the transport of a node from its name and listening address. */
export type TransportFactory = (self: {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}) => Transport;

/** How links are authenticated and encrypted (W1, W2). */
export type LinkSecurity =
  /** Secrets of the cluster. The first is offered first, all are accepted (W3). */
  | { readonly kind: 'psk'; readonly secrets: readonly string[] }
  /**
   * PEM texts. Every holder of a certificate signed by `ca` is a node of the cluster, whatever name the
   * certificate contains, because addresses of nodes change. So the authority must be the cluster's own,
   * never a public one.
   */
  | { readonly kind: 'certificates'; readonly ca: string; readonly cert: string; readonly key: string }
  /** Neither authentication nor encryption. */
  | { readonly kind: 'plain' };
