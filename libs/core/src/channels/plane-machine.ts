/** How a feature runs its state machine over the links of the data plane. */
import type {
  Evidence,
  Holders,
  Incarnation,
  ListOptions,
  NodeEvent,
  NodeInfo,
  Proposal,
  Voting,
} from '@nest-cluster/protocol';
import type { Runtime } from '../support/runtime.js';
import type { StoreTime } from '../backend/store-time.js';
import type { DiskHandle } from '../backend/disk-handle.js';
import type { Links } from './links.js';

/** What a machine gets from each incarnation of its node. */
export interface MachineLife {
  readonly self: NodeInfo;
  /** Not started yet. */
  readonly links: Links;
  /** Hybrid time of the plain entry with this key; 0 without one. Undefined while this node has no store. */
  readonly plainTime?: (key: string) => number | undefined;
  readonly plainCount?: (node: NodeInfo['incarnation']) => number;
  readonly voters?: readonly string[] | undefined;
  readonly list?: ListOptions | undefined;
  /** Undefined if the data is only in memory. */
  readonly disk?: DiskHandle | undefined;
  /** Whether this node leads with this token now. Reads the lease (L1). */
  readonly leads: (token: number) => boolean;
  readonly runtime: Runtime;
  /** Default: the wall clock of `runtime`. */
  readonly time?: StoreTime | undefined;
  /** Prepares the store for the next voters. Ends with `storePrepared` (V1). */
  readonly prepareStore: (proposal: Proposal) => void;
  /** Reports whose data a new store must wait for (R2, V10). */
  readonly awaitHolders?: (holders: Holders | Evidence) => void;
  /** Neither names nor a `size` say how many voters there are. */
  readonly isUncounted?: boolean;
  /** See `DataPlaneConfig`. */
  readonly isClient?: boolean | undefined;
  readonly failed: (error: Error) => void;
}

/** The state machine of a feature. Its owner outlives the incarnations, and starts it again for each. */
export interface PlaneMachine {
  start(life: MachineLife): void;
  event?(event: NodeEvent): void;
  counted?(needed: number, voters: number, voting?: Voting): void;
  leaderKnown?(leader: Incarnation | undefined, token: number): void;
  storeReady?(): void;
  /** For the machine that has the conditional entries. The store is ready only when it has called back (S7). */
  awaitCopy?(copied: () => void): void;
  storePrepared?(proposal: Proposal): void;
  stop(why: string): void;
  /** Ends all reports, because the application closes. */
  close(): void;
}
