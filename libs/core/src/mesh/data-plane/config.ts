/** Configuration of a data plane. Options are already validated. */
import type { ListOptions, RegisterOperation, RegisterOutcome, StoreOptions } from '@nest-cluster/protocol';
import type { ResolveConflict } from '../../backend/store-provider.js';
import type { AwaitedWrites } from '../../channels/bus/awaited-writes.js';
import type { TopicHandlers } from '../../channels/bus/topic-handlers.js';
import type { Runtime } from '../../support/runtime.js';
import type { StoreTime } from '../../backend/store-time.js';
import type { DiskHandle } from '../../backend/disk-handle.js';
import type { PlaneMachine } from '../../channels/plane-machine.js';
import type { LinkSecurity, TransportFactory } from '../../backend/transport.js';

export interface DataPlaneConfig {
  readonly name: string;
  /** Name of the cluster. Clusters with different names never link (W6). */
  readonly cluster: string;
  /** Address to bind. */
  readonly host: string;
  /** Port to bind; 0 for any free port. */
  readonly port: number;
  /** When the preferred port is taken, fall back to any free one. */
  readonly mayMove: boolean;
  readonly security: LinkSecurity;
  readonly options: StoreOptions;
  /** Voters by name or address; every member when unset. */
  readonly voters?: readonly string[];
  /** This node appears as an observer, and may write. */
  readonly isClient?: boolean;
  /** The deployment sets the number of nodes, by size or by names (S7). */
  readonly isCounted: boolean;
  /** Undefined if the voters are counted or named (V1). */
  readonly list?: ListOptions | undefined;
  /** Default: the latest write wins. */
  readonly resolve?: ResolveConflict;
  readonly bus: {
    readonly handlers: TopicHandlers;
    readonly writes: AwaitedWrites;
    /** Largest encoded body that this node may send, in bytes. */
    readonly bodyBytesMax: number;
    /** W3C `traceparent` of the current span; empty without one. */
    readonly traceparent: () => string;
  };
  /** A choice for a partition needs a register (P4). */
  readonly registers: { call(operation: RegisterOperation, timeoutMs: number): Promise<RegisterOutcome> };
  readonly machines: readonly PlaneMachine[];
  /** Loaded before each incarnation starts. Undefined if the data is only in memory. */
  readonly disk?: DiskHandle | undefined;
  /** Whether this node leads with this token now. Reads the lease (L1). */
  readonly leads: (token: number) => boolean;
  /** Default: the wall clock of `runtime`. */
  readonly time?: StoreTime;
  /** Replaces TCP. */
  readonly transport?: TransportFactory;
  /** Default: the clocks and timers of Node. */
  readonly runtime?: Runtime;
}
