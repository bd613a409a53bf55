/**
 * All settings of the module with meaning, unit, default, trade-off and environment variable. Options
 * override variables, and variables override defaults.
 */
import type { ModuleMetadata, Type } from '@nestjs/common';
import type { LeadershipOptions, LostMajority, MembershipOptions, NodeRole } from '@nest-cluster/protocol';
import type { ClusterStrategy, StrategyDefinition } from '../backend/cluster-strategy.js';
import type { LeadershipProvider } from '../backend/leadership-provider.js';
import type { DiskProvider } from '../backend/disk.js';
import type { StoreEngineSource } from '../backend/store-engine.js';
import type { Transport, TransportFactory } from '../backend/transport.js';
import type { ConflictResolver } from '../backend/store-provider.js';
import type { Runtime } from '../support/runtime.js';
import type { EngineOption } from '../backend/cluster-engine.js';

export const STRATEGY_NAMES = [
  'gossip',
  'epmd',
  'dns',
  'statefulset',
  'static',
  'file',
  'kubernetes',
  'ec2',
  'ecs',
  'etcd',
  'nats',
  'postgres',
  'redis',
] as const;
/** Strategies that `CLUSTER_STRATEGY` supports. */
export type StrategyName = (typeof STRATEGY_NAMES)[number];

/** The result of a strategy function, an instance of your own, or a class that Nest instantiates. */
export type StrategySource = StrategyDefinition | ClusterStrategy | Type<ClusterStrategy>;

/**
 * Options of `ClusterModule`. An option overrides its environment variable, and a variable overrides the
 * default.
 */
export interface ClusterOptions {
  /**
   * Keeps the whole cluster in PostgreSQL, Redis, NATS or etcd: a URL, or the client of the application. The nodes then need no ports,
   * secret, size or discovery. `CLUSTER_ENGINE`; default: none, and the nodes form a mesh.
   */
  readonly engine?: EngineOption;
  /** With `engine`, a node counts as failed after this many milliseconds without a heartbeat. `CLUSTER_SESSION_MS`, default 10000. */
  readonly sessionMs?: number;
  /**
   * With `engine`: `best-effort` allows locks in an engine that can have two primaries, such as Redis with a replica. Two calls may
   * then hold a lock during a fail-over. `CLUSTER_LOCKS`, default `exclusive`.
   */
  readonly locks?: 'exclusive' | 'best-effort';
  /**
   * With PostgreSQL or Redis as `engine`: `indexed` keeps schedules only there, so there can be any number. The cluster switches when
   * all nodes have it, and cannot switch back. With `mirrored`, each node holds all, up to 10,000. `CLUSTER_SCHEDULES`. Default: a new
   * cluster is indexed, and an existing one stays as it is.
   */
  readonly schedules?: 'mirrored' | 'indexed';
  /**
   * Accepts that schedules and open elections may be lost. Without it, a node in production that has a handler of schedules, or that
   * opens an election, needs a disk, or an engine that does not evict them. `CLUSTER_SCHEDULES_IN_MEMORY`, default false.
   */
  readonly schedulesInMemory?: boolean;
  /**
   * With indexed schedules, the largest `data` that this node may give to a schedule, up to 262144 bytes (256 KiB). The nodes that
   * run the schedule do not need it. `CLUSTER_SCHEDULE_DATA_BYTES_MAX`, default 16384.
   */
  readonly scheduleDataBytesMax?: number;
  /**
   * Says how the nodes of a mesh find each other, such as `dns({ query })`. `CLUSTER_STRATEGY` takes the name of a strategy. Default
   * `gossip`.
   */
  readonly strategy?: StrategySource | StrategyName;
  /**
   * Name of the cluster. Clusters with different names never mix. `CLUSTER_NAME`; default: the name in the
   * application's `package.json`, or `default` without one. In Jest and Vitest `<package>-test-<process id>`.
   * In production, a cluster with an engine or disks must have a name. Prefer the variable, so that tests keep a cluster of their own.
   */
  readonly cluster?: string;
  /**
   * Stable name of this node, unique in the cluster. `CLUSTER_NODE_NAME`; default `<CLUSTER_NODE_BASENAME or
   * package name>-<process id>@<host>`, without the process id if it is 1.
   */
  readonly name?: string;
  /**
   * Use `client` for a script. It reads, writes, locks and publishes, but it never votes or runs jobs, and it needs no port or
   * directory of a server. An `observer` only reads. Neither counts for `size` or a quorum. `CLUSTER_ROLE`, default `member`.
   */
  readonly role?: NodeRole | 'client';
  /**
   * This node starts no job, schedule or leader-only work, and their ticks stay owed. Set it on all nodes for a move, a restore or a copy
   * of production. `CLUSTER_HOLD_WORK`, default false.
   */
  readonly holdWork?: boolean;
  /**
   * The runs of all jobs and handlers are kept for this many milliseconds, unless they have a `keepRunsMs` of their own.
   * `CLUSTER_KEEP_RUNS_MS`; default 0, which keeps none.
   */
  readonly keepRunsMs?: number;
  /**
   * Says that all nodes are processes of one user in one machine or container. They then need no `size`, and continue after a
   * crash of any of them. `CLUSTER_SINGLE_HOST`; default: true outside production if no secret, `size` or strategy is set.
   */
  readonly singleHost?: boolean;
  /**
   * The number of nodes that a mesh expects. More than half of them must be up to elect a leader. `docs/start/choose-a-setup.md`
   * says when to set it. `CLUSTER_SIZE`, unset by default.
   */
  readonly size?: number;
  /**
   * A quorum has at least this many nodes, so the cluster keeps working while it shrinks down to this number. `CLUSTER_SIZE_MIN`, by
   * default a majority of `size`, or 1 without it.
   */
  readonly sizeMin?: number;
  /**
   * At most this many nodes vote. Further nodes hold all data, but do not count for a quorum. `CLUSTER_VOTERS_MAX`, default 7, or
   * `size` or `sizeMin` if that is larger.
   */
  readonly votersMax?: number;
  /**
   * Says when the remaining nodes continue without a majority that may only be cut off. With `operator`, they wait for
   * `Cluster.recover()`. With `discovery`, they continue once discovery has listed only them for 30 s. With `size`, they continue
   * once `size` nodes have been up for 30 s. The last two can give a partition two leaders. `CLUSTER_LOST_MAJORITY`, default
   * `operator`.
   */
  readonly lostMajority?: LostMajority;
  /**
   * Secret shared by all nodes. It authenticates and encrypts links. With several secrets, the first one
   * encrypts and all decrypt, so a rolling restart can replace it. `CLUSTER_SECRET`, comma-separated, or a
   * file named by `CLUSTER_SECRET_FILE`. Default: none, and the node binds to loopback only.
   */
  readonly secret?: string | readonly string[];
  /**
   * Mutual TLS instead of a secret, each in PEM. Files: `CLUSTER_TLS_CA_FILE`, `CLUSTER_TLS_CERT_FILE`,
   * `CLUSTER_TLS_KEY_FILE`. Default: none.
   */
  readonly certificates?: CertificateOptions;
  /**
   * Lets a node without a secret bind to other addresses than loopback. Everyone who can reach the port may
   * join. `CLUSTER_INSECURE`, default false.
   */
  readonly insecure?: boolean;
  /** Address to bind. `CLUSTER_BIND`; default: loopback without a secret, all addresses with one. */
  readonly bind?: string;
  /**
   * The TCP port for membership and elections, or 0 for any free port. `CLUSTER_PORT`; default: 0 with `gossip` and `epmd`, and
   * otherwise 45893.
   */
  readonly port?: number;
  /**
   * Address at which other nodes reach this one, as a host or `host:port`, if it differs from the bound one.
   * `CLUSTER_ADVERTISE`; default: the bound address, or the first external one if all are bound.
   */
  readonly advertise?: string;
  /**
   * The TCP port for the store, locks and messages. `CLUSTER_DATA_PORT`; default: `port` + 1 if that port is fixed, and otherwise
   * any free port.
   */
  readonly dataPort?: number;
  /**
   * Port of the data plane as other nodes reach it, if it differs from the bound one, as with published
   * container ports. `CLUSTER_ADVERTISE_DATA`; default: the bound port.
   */
  readonly advertiseData?: number;
  /**
   * Preference as leader. Higher values go first, but never replace a healthy leader. `CLUSTER_PRIORITY`,
   * default 0.
   */
  readonly priority?: number;
  /**
   * With `manual`, the stores do not merge after a network partition until an operator chooses. `CLUSTER_RECOVERY`, default
   * `automatic`.
   */
  readonly recovery?: 'automatic' | 'manual';
  /**
   * Whether the minority side of a partition may write, or only read. `CLUSTER_MINORITY`, default
   * `available`.
   */
  readonly minority?: 'available' | 'read-only';
  /**
   * Delays the start of the application until there is a quorum. A number is the limit in milliseconds, after
   * which the start fails; `true` means no limit. `CLUSTER_WAIT_FOR_QUORUM`, default false, and 30000 for a client.
   * `leader` also waits until a leader is known and this node has the store.
   */
  readonly waitForQuorum?: number | boolean | 'leader';
  /**
   * Interval of discovery while members are missing, in milliseconds; three times as long otherwise. A
   * shorter interval finds nodes sooner and causes more requests. `CLUSTER_DISCOVERY_INTERVAL_MS`, default
   * 5000.
   */
  readonly discoveryIntervalMs?: number;
  /** Timeout of one discovery, in milliseconds. `CLUSTER_DISCOVERY_TIMEOUT_MS`, default 10000. */
  readonly discoveryTimeoutMs?: number;
  /**
   * Time that a shutdown gives requests, jobs and leader work to finish or move, in milliseconds. A
   * longer time lets more work finish, but delays the next leader. `CLUSTER_SHUTDOWN_TIMEOUT_MS`, default 10000.
   */
  readonly shutdownTimeoutMs?: number;
  /**
   * Elections by name are spread over the nodes again when none has started or stopped for this many milliseconds. A shorter time
   * interrupts more work. `CLUSTER_REBALANCE_AFTER_MS`, default 30000.
   */
  readonly rebalanceAfterMs?: number;
  /**
   * Thread of membership and leadership. `worker`: the node stays a member while the application blocks its
   * main thread. `main`: for tests, and for bundlers that do not support workers. `CLUSTER_THREAD`, default
   * `worker`.
   */
  readonly thread?: 'worker' | 'main';
  /** Replaces TCP. Only with `thread: 'main'`; for tests. Default: TCP. */
  readonly transport?: Transport | TransportFactory;
  /** Replaces the clocks, timers and random numbers of Node. Only with `thread: 'main'`; for tests. Default: Node's own. */
  readonly runtime?: Runtime;
  /** A provider that elects the leader instead of the nodes, or settings: `CLUSTER_LEASE_MS`, `CLUSTER_RENEW_MS`, `CLUSTER_STALL_MS`, `CLUSTER_CANDIDATE`, `CLUSTER_STABLE_VIEW_MS`. Default: the nodes or their `engine` elect the leader. */
  readonly leadership?: LeadershipProvider | LeadershipSettings;
  /** See `MembershipOptions`; `CLUSTER_MEMBERSHIP_PROBE_INTERVAL_MS` and so on. */
  readonly membership?: Partial<MembershipOptions>;
  /**
   * A system that keeps the entries instead of the nodes, or settings: `CLUSTER_STORE`,
   * `CLUSTER_STORE_MAX_VALUE_BYTES` and so on. Default: the nodes keep the entries in memory.
   */
  readonly store?: StoreEngineSource | StoreSettings;
  /** Settings of messages between nodes; `CLUSTER_BUS_BODY_BYTES_MAX`. */
  readonly bus?: Partial<BusSettings>;
}

/** Settings of leadership. */
export interface LeadershipSettings extends Partial<LeadershipOptions> {
  /**
   * Elects the leader instead of the nodes, such as `kubernetesLease()`. `CLUSTER_LEADERSHIP` = `quorum`,
   * `kubernetes`, `etcd`, `nats`, `postgres` or `redis`; default `quorum`, an election by the nodes.
   */
  readonly provider?: LeadershipProvider;
}

/** Settings of the store. */
export interface StoreSettings extends Partial<StoreLimits> {
  /**
   * Keeps the entries instead of the nodes, such as `redisStore()`. `CLUSTER_STORE` = `embedded`, `etcd`, `nats`,
   * `postgres` or `redis`; default `embedded`, the memory of the nodes.
   */
  readonly engine?: StoreEngineSource;
  /**
   * Keeps the data on disk too, so that it survives a stop of all nodes: `disk()` of `@nest-cluster/disk`, or a path in
   * `CLUSTER_STORE_DIRECTORY`. Default: only in memory. Not with `engine`.
   */
  readonly disk?: DiskProvider;
  /**
   * Combines concurrent writes to one key. It must be the same on all nodes. Default: the latest write wins. An engine orders all
   * writes, so it never calls a resolver.
   */
  readonly resolver?: ResolverSource;
}

/** Settings of messages between nodes. */
export interface BusSettings {
  /**
   * Maximum encoded size of a message body that this node sends, in bytes, at most 16 MiB. Larger messages
   * cause longer pauses. `CLUSTER_BUS_BODY_BYTES_MAX`, default 16 MiB.
   */
  readonly bodyBytesMax: number;
}

/** Certificates for mutual TLS between nodes, in PEM. */
export interface CertificateOptions {
  /** The authority that signed the certificates of all nodes. */
  readonly ca: string;
  /** The certificate of this node. */
  readonly cert: string;
  /** The private key of this node. */
  readonly key: string;
}

/** Limits and intervals of the store. */
export interface StoreLimits {
  /**
   * Maximum encoded size of a value that this node writes, in bytes, at most 16 MiB. Larger values cause
   * longer pauses. `CLUSTER_STORE_MAX_VALUE_BYTES`, default 1 MiB.
   */
  readonly maxValueBytes: number;
  /**
   * Time that a write waits for its acknowledgements, in milliseconds. `CLUSTER_STORE_WRITE_TIMEOUT_MS`,
   * default 5000.
   */
  readonly writeTimeoutMs: number;
  /**
   * Maximum number of writes that wait for acknowledgements. Further writes are rejected.
   * `CLUSTER_STORE_WRITES_MAX`, default 65536.
   */
  readonly writesMax: number;
  /**
   * Memory that the entries may take, in bytes. Beyond it, new writes get `CLUSTER_STORE_FULL`. The smallest value among the nodes
   * counts. `CLUSTER_STORE_BYTES_MAX`, default: a quarter of the heap limit, or of what the container leaves for the heap.
   */
  readonly bytesMax: number;
  /**
   * How often the nodes compare their copies of the store, in milliseconds. A shorter interval repairs lost writes sooner.
   * `CLUSTER_STORE_CLOCK_INTERVAL_MS`, default 500.
   */
  readonly clockIntervalMs: number;
  /**
   * Prefixes of keys whose writes are always decided by the leader, also those without a condition.
   * `CLUSTER_STORE_CONDITIONAL`, separated by commas. Default: none.
   */
  readonly conditional: readonly string[];
}

/** A conflict resolver, or a class that Nest instantiates. */
export type ResolverSource = ConflictResolver | Type<ConflictResolver>;

/** `imports` provides the dependencies of a strategy or resolver class. */
export type ClusterModuleOptions = ClusterOptions & Pick<ModuleMetadata, 'imports'>;
