/** How a feature takes part in the life of its node. */
import type { InjectionToken, Provider, Type } from '@nestjs/common';
import type { NodeInfo, Incarnation } from '@nest-cluster/protocol';
import type { Membership } from '../backend/membership-and-registers.js';
import type { PlaneMachine } from '../channels/plane-machine.js';
import type { MessageBus } from '../channels/bus/message-bus.js';
import type { ControlPlaneListener } from '../backend/control-plane.js';
import type { OwnLeadershipListener, OwnLeadershipProvider } from '../backend/leadership-provider.js';
import type { ScheduleIndex } from '../backend/schedule-index.js';
import type { StoreEngine } from '../backend/store-engine.js';
import type { StoreProvider } from '../backend/store-provider.js';
import type { ReadOptions } from '../options/resolve-options.js';
import type { ReservedStore } from '../backend/mirrored-store.js';

/** What one folder adds to `ClusterModule`. */
export interface Feature {
  readonly providers: readonly Provider[];
  readonly options?: ReadOptions;
  /** The provider for applications, and the token by which the node itself injects it, or else the class `behind` it. */
  readonly offers?: readonly [own: InjectionToken, offered: Type, behind?: Type];
}

/** Carries messages between the nodes. */
export interface Messaging {
  /** This node is in the cluster. */
  readonly isMember: boolean;
  /** Throws `CLUSTER_NOT_STARTED` while this node is not in the cluster. */
  readonly bus: MessageBus;
  /** Reports the leader and its token; undefined when none is known. */
  leads?(leader: Incarnation | undefined, token: number): void;
}

/** What a node has while its backend is open. It outlives incarnations. */
export interface RunningNode {
  readonly plane: Membership;
  readonly data: Messaging;
  readonly store: StoreProvider;
  /** Set if another system keeps the store. */
  readonly storeEngine?: StoreEngine | undefined;
  /** Set if an engine keeps the records of jobs. `isShared`: the registers of a mesh may have records, too. */
  readonly records?: { readonly engine: ReservedStore; readonly isShared: boolean } | undefined;
  /** Set if the engine can keep schedules in an index. */
  readonly schedules?: ScheduleIndex | undefined;
  /** Whether this node is one of the first that its engine has seen of the cluster. Undefined until the engine has answered. */
  readonly isNewCluster?: () => boolean | undefined;
  readonly leadership: OwnLeadershipProvider;
  /** Set if the lease keeps a list for the backend. */
  readonly listed?: OwnLeadershipListener['listed'];
  /** The name comes from an option or the strategy, so this node does not take another one. */
  readonly keepsName: boolean;
}

/** Each step must end within `timeoutMs` milliseconds. */
type Step = (timeoutMs: number) => unknown;

/** The end of an incarnation, in this order (N2). The steps of all parts in one stage run at once. */
export interface Stages {
  /** Calls in progress finish. The node still leads, and nothing is aborted. */
  readonly drain?: Step;
  /** The node goes on leading for the runs that Nest itself awaits. This stage has its own limit, and its time does not count. */
  readonly linger?: Step;
  /** The node leaves the voters. It is still a candidate: if all nodes shut down, one must lead to change the list (V2). */
  readonly unseat?: Step;
  /** Work is aborted and awaited, and moves to other nodes. */
  readonly handOver?: Step;
  /** New connections go to other processes, and the accepted ones get time for their first call. */
  readonly turnAway?: Step;
  /** Calls that arrived meanwhile finish. Then Nest destroys the application's modules, and closes its servers. */
  readonly settle?: Step;
  /** Calls that began while Nest closed the application finish, such as those of `handleDisconnect`. */
  readonly finish?: Step;
  /** No caller is left. Waits are rejected, and what the node holds is released. An incarnation that fails begins here. */
  readonly release?: Step;
  /** The node takes no more part in elections. */
  readonly stop?: Step;
  /** The last writes and messages are sent. */
  readonly flush?: Step;
}

type Start<Running> = (self: NodeInfo, running: Running) => unknown;

export interface NodePart<Running = RunningNode>
  extends Stages, Pick<ControlPlaneListener, 'event' | 'viewed' | 'rejected'> {
  /** Runs over the links of each incarnation. */
  readonly machine?: PlaneMachine;
  /** Before the node joins, and again at the bootstrap hooks if it has joined early. A rejection stops the start. */
  readonly check?: (running: Running) => Promise<void> | undefined;
  /** The ports are bound. */
  readonly bound?: (running: Running) => void;
  /** Before each further incarnation, while the node is outside of the cluster. Resolves with the id of its directory. */
  readonly reload?: () => Promise<string | undefined>;
  /** An incarnation starts: first its data plane, then its election, then all that uses them. */
  readonly connect?: Start<Running>;
  readonly elect?: Start<Running>;
  readonly enter?: Start<Running>;
  /** All bootstrap hooks of the application have ended, so the node takes jobs and routed work (N10). */
  readonly opened?: () => void;
  /** The node has left, and may enter again. */
  readonly left?: () => void;
  /** The shutdown of the application has begun, perhaps before the start (N6). */
  readonly closing?: () => void;
  /** The ports are closed. */
  readonly closed?: () => void;
  /** What keeps the node from working fully now. */
  readonly obstacles?: { readonly [Name in Obstacle]?: () => boolean };
  /** The state of the cluster may have changed. */
  readonly review?: () => void;
}

export type Obstacle = 'storeLags' | 'diskFailed' | 'nameTaken' | 'otherVersion' | 'missesLeader';
