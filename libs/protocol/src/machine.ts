/**
 * Inputs and effects of the control plane. An input and a reading of the clocks go in, effects come out (T2).
 * The driver executes the effects in order, and steps the machine again no later than `nextDeadline()`.
 */
import type { NodeEvent } from './event.js';
import type { Instant } from './instant.js';
import type { Message } from './message.js';
import type { Address, Incarnation, NodeInfo, NodeName } from './node.js';
import type { VoterList } from './voter-list.js';

/** What the disks mean for the vote of a node. */
export interface DiskStanding {
  /** Earlier processes on its directory may have voted for tokens up to this one (R3). */
  readonly tokenMin: number;
  /** The next process will begin above this token, so this one may vote up to it. 0 before its first commit. */
  readonly tokenLimit: number;
  /** The voters have disks, and this node knows their directories (R2). */
  readonly hasRoster: boolean;
  /** They are the last voters, and enough of them have restarted here, so no cluster runs elsewhere (R2). */
  readonly resumes: boolean;
  /** The voters whose directories are out of reach; empty if the others are enough. */
  readonly missing: readonly NodeName[];
}

/** What the disks mean for the store of a node. */
export interface Holders {
  readonly type: 'holders';
  /** Without a ready peer, the store begins when it has merged these nodes; undefined: not yet (R2). */
  readonly nodes: readonly Incarnation[] | undefined;
  /** A leader has found the last voters among them, so they need not be a quorum by their number. */
  readonly areEnough: boolean;
  /** Until the first list, each of these nodes must store a write; undefined: too many directories are missing (R1). */
  readonly needed: readonly Incarnation[] | undefined;
}

/**
 * How a node runs for a lease. `last`: it starts or shuts down, so it runs only if no other node has taken the lease in time.
 * `never`: it would give the lease up at once. Neither ends a current term.
 */
export type Eagerness = 'normal' | 'last' | 'never';

/** Tells the store of a new node whether a cluster is known to have data. While one is, the node starts no empty store (V10). */
export interface Evidence {
  readonly type: 'evidence';
  /** `lease`: the lease names nodes that this one does not reach, or is not read yet. `damage`: its own files were damaged. */
  readonly source: 'lease' | 'damage' | undefined;
}

/** What the main thread sends to the control plane about the voters. */
export type VoterCommand =
  /** The leader of this term wants the voters to accept this list (V1). */
  | { readonly type: 'keepList'; readonly token: number; readonly list: VoterList }
  /** Another system keeps this list (V7). */
  | { readonly type: 'useList'; readonly list: VoterList | undefined }
  | { readonly type: 'disks'; readonly standing: DiskStanding }
  /** An operator says that the missing voters with these names have ended (V8). */
  | { readonly type: 'recover'; readonly ended: readonly string[] };

/** Inputs of the control plane. */
export type NodeInput =
  | { readonly type: 'start' }
  /** Contact points from discovery (D1). `isAnswer`: these are all that it knows now (V4). `isAnnounced`: they look for this node, too. */
  | {
      readonly type: 'contacts';
      readonly addresses: readonly Address[];
      readonly isAnswer?: boolean;
      readonly isAnnounced?: boolean;
    }
  /** A dial was answered: by this node, or by a process of another cluster. */
  | { readonly type: 'dialAnswered'; readonly address: Address; readonly by: Incarnation | undefined }
  | VoterCommand
  /**
   * The handshake with this peer is complete. A second link to the same incarnation is not reported again.
   */
  | { readonly type: 'linkOpened'; readonly peer: NodeInfo }
  | { readonly type: 'linkClosed'; readonly incarnation: Incarnation }
  /**
   * `refused`: the kernel at that address refused the connection. `rejected`: a process answered, and the
   * handshake failed, for example because of another secret. Otherwise there was no answer.
   */
  | {
      readonly type: 'dialFailed';
      readonly address: Address;
      readonly refused: boolean;
      readonly rejected?: boolean;
    }
  | { readonly type: 'message'; readonly from: Incarnation; readonly message: Message }
  /** Time for which the application's main thread has made no progress, in milliseconds (L8, M4). */
  | { readonly type: 'mainThread'; readonly lagMs: number }
  /** The address of this node's host has changed. */
  | { readonly type: 'moved'; readonly address: Address }
  | { readonly type: 'stepDown' }
  /** While on, this node votes, but does not run for the lease. */
  | { readonly type: 'standBack'; readonly isOn: boolean }
  | { readonly type: 'eagerness'; readonly eagerness: Eagerness }
  /** This leader shuts down, so the youngest voter follows it (L7). */
  | { readonly type: 'expectHandover'; readonly leader: Incarnation }
  /** All leader work of this term has ended, so its lease may be released (L4). */
  | { readonly type: 'workEnded'; readonly token: number }
  | { readonly type: 'leave' }
  | { readonly type: 'tick' };

/**
 * The end of this node's lease (L2). Both clocks must show time left: the monotonic clock stops while the
 * machine is suspended, and the wall clock may be set back.
 */
export interface Lease {
  /** Monotonic time in milliseconds; 0 ends the lease at once. */
  readonly until: number;
  /** Wall time in milliseconds. */
  readonly wallUntil: number;
  /** Fencing token of the term; 0 without one. */
  readonly token: number;
}

/** The lease of a node that does not lead. */
export const NO_LEASE: Lease = { until: 0, wallUntil: 0, token: 0 };

/** The comparison of `isLeader()`, made on every call (L2). */
export function isHeld(lease: Lease, now: Instant): boolean {
  return now.mono < lease.until && now.wall < lease.wallUntil;
}

/** Effects of the control plane. */
export type NodeEffect =
  | { readonly type: 'send'; readonly to: Incarnation; readonly message: Message }
  /** Results in `linkOpened` or `dialFailed`. */
  | { readonly type: 'dial'; readonly address: Address }
  /** Close the link to this incarnation after flushing its send queue. */
  | { readonly type: 'closeLink'; readonly incarnation: Incarnation }
  /** The link seems to transfer nothing. A successful dial replaces it. */
  | { readonly type: 'redial'; readonly incarnation: Incarnation; readonly address: Address }
  | { readonly type: 'lease'; readonly lease: Lease }
  /** Round-trip time of a successful probe, for metrics only. */
  | { readonly type: 'probed'; readonly incarnation: Incarnation; readonly roundTripMs: number }
  | { readonly type: 'event'; readonly event: NodeEvent };

/** The control plane as a state machine without side effects. Its driver executes the effects. */
export interface ControlMachine {
  /** Handles one input, and returns the resulting effects in order. */
  step(input: NodeInput, now: Instant): NodeEffect[];
  /** Monotonic time in milliseconds by which `step` must be called again. */
  nextDeadline(): number;
}
