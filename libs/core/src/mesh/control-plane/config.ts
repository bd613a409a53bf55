/**
 * Configuration of a control plane. Plain data, so it can be passed to a worker thread. Options are already
 * validated and defaults are filled in.
 */
import type {
  LeadershipOptions,
  MembershipOptions,
  NodeMachineConfig,
  NodeRole,
} from '@nest-cluster/protocol';
import type { Transport, LinkSecurity, TransportFactory } from '../../backend/transport.js';
import type { Runtime } from '../../support/runtime.js';

/** Configuration of a control plane. */
export interface ControlPlaneConfig {
  /** Stable name of this node (T1). */
  readonly name: string;
  /** With a disk: the id of its directory (R2). */
  readonly directory?: string;
  /** Name of the cluster. Clusters with different names never link (W6). */
  readonly cluster: string;
  /** Settings that all nodes must share, each as `setting:value`. Nodes with other values never link. */
  readonly features?: readonly string[];
  /** Address to bind. */
  readonly host: string;
  /** Port to bind; 0 for any free port. */
  readonly port: number;
  /**
   * Advertised host or `host:port`, if it differs from the bound address. IPv6 hosts in brackets. Required
   * when `host` is a wildcard.
   */
  readonly advertise?: string;
  /** Preference as leader. Higher wins (L7). */
  readonly priority: number;
  /** Port of this node's data plane on the advertised host; 0 for none. */
  readonly dataPort: number;
  /** An observer sees members and events, but never votes or counts (N8). */
  readonly role?: NodeRole;
  /** Number of nodes in the deployment, if configured (L5). */
  readonly size?: number;
  /** Voters by node name or by `host:port`, when the deployment fixes them (L5). */
  readonly voters?: readonly string[];
  /** False when an external provider elects the leader (L4). */
  readonly votes?: boolean;
  /** How a cluster is founded, and how its voters change. */
  readonly voting?: Pick<NodeMachineConfig, 'sizeMin' | 'search' | 'lostMajority'>;
  /** How links are authenticated and encrypted. */
  readonly security: LinkSecurity;
  /** Settings of membership. */
  readonly membership: MembershipOptions;
  /** Settings of leadership. */
  readonly leadership: LeadershipOptions;
  /**
   * `worker`: the node stays a member while the application is blocked (M4). `main`: for tests and bundlers.
   */
  readonly thread: 'worker' | 'main';
  /**
   * Replaces TCP; only with `thread: 'main'`. A function is called again when the control loop is replaced; an
   * instance is reused.
   */
  readonly transport?: Transport | TransportFactory;
  /** Replaces the clocks and timers of Node; only with `thread: 'main'`. */
  readonly runtime?: Runtime;
}
