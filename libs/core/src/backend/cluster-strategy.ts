/**
 * Discovery strategies. A strategy only returns contact points (D1): stale or partial lists are fine, because
 * membership decides which nodes are up. A strategy that throws or returns garbage never stops the node (D3).
 */
import type { ContactPoint } from '../support/contact-point.js';
import type { Runtime } from '../support/runtime.js';
import type { Environment, OptionProblem } from '../support/setting-reader.js';

export type { ContactPoint, Environment, OptionProblem };

/**
 * Finds other nodes. Implement it to look up nodes in a registry of your own, and pass an instance or the
 * class to `ClusterModule.forRoot()`. Check it with `strategyConformance()` of the testing package.
 */
export interface ClusterStrategy {
  /** Short name for logs and for the label of `cluster_discovery_errors_total`. */
  readonly name: string;
  /**
   * Returns the contact points known now. Called repeatedly, with backoff and jitter. Must settle soon after
   * `signal` aborts (10 s by default). The list may contain this node's own addresses. After an error with
   * `retryAfterMs`, the next call waits at least that long, up to five minutes.
   */
  discover(signal: AbortSignal): Promise<readonly ContactPoint[]>;
  /**
   * Voters by node name or by `host:port`, when the deployment fixes them. Called once, at start.
   * Without it, the cluster's `size` decides.
   */
  voters?(): readonly string[];
  /**
   * Name and host of this node, when the deployment fixes them. Options take precedence. Called once, at
   * start.
   */
  identity?(): Identity | Promise<Identity>;
  /** True when the strategy publishes this node's port, so any free port will do. Default false. */
  readonly carriesPort?: boolean;
  /**
   * True when `discover` lists every running node, also those that are not ready or cannot be reached from here. The
   * cluster then needs no `size`. Default false.
   */
  readonly listsAll?: boolean;
  /** Time after the first `discover` in which `found` reports the running nodes, in milliseconds. Default 0. */
  readonly listenMs?: number;
  /** Called once the node listens, before the first `discover`. Retried if it throws. */
  start?(context: StrategyContext): Promise<void> | void;
  /** The node is leaving or stopping. Stop answering and announcing. */
  stop?(): Promise<void> | void;
  /**
   * @internal What to check if `discover` has listed nothing, although it should at least list this node. Such a list counts as a
   * failure (D6). Undefined if an empty list is valid.
   */
  explainEmptyList?(): string | undefined;
}

/** Name and host that the deployment gives a node. */
export interface Identity {
  /** Stable name of the node. */
  readonly name?: string;
  /** Host at which peers reach it. */
  readonly host?: string;
}

/** The node's side of a strategy: facts about the node, and callbacks. */
export interface StrategyContext {
  /** Name of the cluster. A strategy must not return nodes of another cluster. */
  readonly cluster: string;
  /**
   * Keys derived from the cluster's secrets, or the key of this user. The first secret encrypts and all
   * decrypt, so secrets can be rotated. Empty when links are not keyed.
   */
  readonly secrets: readonly string[];
  /** This node's name, incarnation and advertised address. */
  readonly self: {
    readonly name: string;
    readonly incarnation: string;
    readonly host: string;
    readonly port: number;
  };
  /** Only loopback may be used, because no secret is set. */
  readonly loopbackOnly: boolean;
  /** Time limit for one call of `discover`, in milliseconds. */
  readonly timeoutMs?: number;
  /** Clocks and timers of this node, which are virtual in some tests. Default: those of Node. */
  readonly runtime?: Runtime;
  /** Reports contact points that arrive between two calls of `discover`. */
  found(contacts: readonly ContactPoint[]): void;
  /** Requests a run of `discover` now. */
  wake(): void;
  /** Reports input that was dropped. Counted, and logged once per reason. */
  rejected(reason: StrategyRejection, detail: string): void;
  /**
   * Logs a problem that does not stop discovery, such as a name that does not resolve. Logged once per
   * change.
   */
  note?(text: string): void;
}

/** Why a strategy dropped input. */
export type StrategyRejection =
  | 'gossipForged'
  | 'gossipReplayed'
  | 'gossipInvalid'
  | 'gossipOtherCluster'
  | 'registryInvalid'
  | 'unknownKey';

/** Settings of a strategy, returned by its factory. Becomes a strategy once the environment is known. */
export interface StrategyDefinition {
  /** Name of the strategy, for logs and status. */
  readonly name: string;
  /** All problems with the options and the environment. Empty when `create` will succeed. */
  problems(env: Environment): readonly OptionProblem[];
  /** Lines for the log about settings that have no effect. */
  notes?(env: Environment): readonly string[];
  /** Creates the strategy. Options that were not given come from `env`. */
  create(env: Environment): ClusterStrategy;
}
