/** What features need from a backend. The mesh and the engine backend each implement all of it. */
import type {
  ClusterError,
  Register,
  RegisterChange,
  RegisterOperation,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import type { ControlPlane } from './control-plane.js';

/** Which nodes are up. */
export interface Membership extends Pick<
  ControlPlane,
  'view' | 'counters' | 'contacts' | 'leave' | 'rejoin'
> {
  /** Why this node is not green, if the view does not show it. */
  explainState?(): string | undefined;
  /**
   * Whether the process of an incarnation that is not up may only have a blocked event loop. It never rejects. A backend in which such a
   * node stays up leaves it out.
   */
  mayBeBlocked?(incarnation: string): Promise<boolean>;
  /** The node is shown as down, but may not know that and go on with its runs (G11). */
  isReportedEarly?(incarnation: string): boolean;
  /** The process has left its will (G10). */
  hasEnded?(incarnation: string): boolean;
}

/** A call that waits for its outcome. */
export interface Call<Outcome = RegisterOutcome> {
  settle(outcome: Outcome): void;
  stop(error: ClusterError): void;
}

export type RegisterListener = (news: {
  readonly change: RegisterChange;
  readonly previous: Register | undefined;
}) => void;

export interface ListedRegister {
  /** Without its first part. */
  readonly key: string;
  readonly register: Register;
  readonly ageMs: number;
  /** Number of calls in its queue, if this node can know it. */
  readonly waiting?: number;
}

/** Asks which slots of a key with permits are free, and whose turn it is. */
export interface SlotQuestion {
  /** The lock in whose queue the calls wait. */
  readonly queue: string;
  readonly slots: readonly string[];
  /** The slots that calls of this node are trying. */
  readonly claimed: ReadonlySet<number>;
  /** For each waiting call of this node, the value of its call for `queue`, if it has made one. */
  readonly tickets: readonly (string | undefined)[];
  /** Tells the nodes whose turn it is, unless they notice it by themselves. Their listeners see the end of the first slot. */
  readonly wakes: boolean;
}

export interface SlotSurvey {
  readonly free: readonly number[];
  /** These seem taken, but a call should try one before it is refused. */
  readonly doubtful: readonly number[];
  /** For each of `tickets`, the number of calls of other nodes before it. `Infinity` if that is unknown. */
  readonly ahead: readonly number[];
}

/** Linearizable registers, for locks and for all decisions that no other system stores. */
export interface RegisterTable {
  /** This node is in the cluster. */
  readonly isRunning: boolean;
  /** Called for each change that this node learns of, by the first part of the key. */
  readonly listeners: Map<string, RegisterListener>;
  /** Longest time for which a holder may rely on a renewal, in milliseconds. Default: its time to live. */
  readonly trustMs?: number;
  /** The application wants locks even while two nodes may lead. */
  readonly acceptsBestEffort?: boolean;
  /** A sentence that says how to accept that. */
  readonly bestEffortAdvice?: string;
  /** Why an operation is refused as `full`. */
  readonly overloadCause: string;
  /** Why operations fail now, if no leader decides them. */
  explainFailure?(): string;
  /** All registers of the cluster whose key has this first part. */
  listAll(space: string): Promise<Iterable<ListedRegister>>;
  /** False while this node still copies registers from before the grant with this token. */
  hasCopied(token: number): boolean;
  /** Grows whenever a lock may have ended without a call of its listener. Undefined if that can happen at any time. */
  readonly gaps: number | undefined;
  /** True if this node's store is known to have all writes from before each of its grants (X6). */
  hasEarlierWrites(): boolean;
  /** Returns the id of the call, which may have been settled already. */
  begin(operation: RegisterOperation, timeoutMs: number, call: Call): number;
  /** The operation may have been executed already. */
  cancel(id: number): void;
  /** True if this pending call is known to have had no effect, so nothing has to be undone after `cancel`. */
  isUnexecuted(id: number): boolean;
  /** Never rejects. It takes the same number of requests for any number of slots. */
  surveySlots(question: SlotQuestion): Promise<SlotSurvey>;
  /** Ends all pending calls with `CLUSTER_STOPPED`. */
  abandon(why: string): void;
  /** The register as this node last saw it. */
  peek(key: string): Register | undefined;
  /** The registers that this node knows, and whose key has this first part. */
  entries(space: string): IterableIterator<readonly [string, Register]>;
  /** Monotonic time of the last write of an entry or a lock. */
  writtenAt(key: string): number | undefined;
  /** Number of writes that this node knows to wait, by register. */
  waiting(): ReadonlyMap<string, number>;
}

/** Rejects only if the node stops, or if `signal` aborts. */
export function callRegister(
  table: RegisterTable,
  operation: RegisterOperation,
  timeoutMs: number,
  signal?: AbortSignal,
): Promise<RegisterOutcome> {
  signal?.throwIfAborted();
  let aborted: () => void;
  const outcome = new Promise<RegisterOutcome>((settle, stop) => {
    aborted = () => {
      table.cancel(id);
      stop(signal?.reason as Error);
    };
    const id = table.begin(operation, timeoutMs, { settle, stop });
    signal?.addEventListener('abort', aborted);
  });
  return signal === undefined ? outcome : outcome.finally(() => signal.removeEventListener('abort', aborted));
}
