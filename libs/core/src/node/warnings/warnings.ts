/**
 * Current problems of this node (N7). Each is logged once when it begins. `Cluster.warnings`, `GET /cluster`
 * and the management page list it while it lasts.
 */
import { Inject, Injectable } from '@nestjs/common';
import { printable } from '../../support/printable.js';
import { NODE_RUNTIME, type Runtime } from '../../support/runtime.js';
import { RUNTIME } from '../tokens.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import type { DialFailure } from '../../backend/transport.js';

/** Codes of all warnings. Any release may add some. */
export type WarningCode =
  | 'CLUSTER_CALLS_FAILING'
  | 'CLUSTER_CLOCKS_DIFFER'
  | 'CLUSTER_COUNTS_ALONE'
  | 'CLUSTER_DATA_LEFT_BEHIND'
  | 'CLUSTER_DATA_PORT_UNREACHABLE'
  | 'CLUSTER_DECISIONS_BLOCKED'
  | 'CLUSTER_DECISIONS_LOST'
  | 'CLUSTER_DISCOVERY_FAILED'
  | 'CLUSTER_DISCOVERY_LIMITED'
  | 'CLUSTER_DISK_DAMAGED'
  | 'CLUSTER_DISK_FAILED'
  | 'CLUSTER_DISK_REFUSED'
  | 'CLUSTER_ENGINE_FAILED'
  | 'CLUSTER_ENGINE_SPLIT'
  | 'CLUSTER_FOUNDING_WAITS'
  | 'CLUSTER_HISTORY_INCOMPLETE'
  | 'CLUSTER_HOOKS_OFF'
  | 'CLUSTER_IMPORT_UNFINISHED'
  | 'CLUSTER_INSECURE'
  | 'CLUSTER_ISOLATED'
  | 'CLUSTER_JOB_BLOCKED'
  | 'CLUSTER_JOB_DELAYED'
  | 'CLUSTER_JOB_FAILING'
  | 'CLUSTER_JOB_NAME_SHARED'
  | 'CLUSTER_JOB_TIMES_DIFFER'
  | 'CLUSTER_LIMIT_REACHED'
  | 'CLUSTER_MAJORITY_LOST'
  | 'CLUSTER_MESH_RUNS'
  | 'CLUSTER_NAME_TAKEN'
  | 'CLUSTER_NOT_GREEN'
  | 'CLUSTER_NO_PEERS'
  | 'CLUSTER_OPTION_UNUSED'
  | 'CLUSTER_OTHER_APPLICATION'
  | 'CLUSTER_OTHER_VERSION'
  | 'CLUSTER_PARTITION_WAITS'
  | 'CLUSTER_PEER_REJECTED'
  | 'CLUSTER_PEER_UNREACHABLE'
  | 'CLUSTER_RESOLVER_FAILED'
  | 'CLUSTER_SECRET_EXPOSED'
  | 'CLUSTER_SECRET_SHORT'
  | 'CLUSTER_SIZE_EXCEEDED'
  | 'CLUSTER_STORE_FAILED'
  | 'CLUSTER_STORE_FULL'
  | 'CLUSTER_STORE_NEARLY_FULL'
  | 'CLUSTER_STORE_INCOMPLETE'
  | 'CLUSTER_STORE_LAGS'
  | 'CLUSTER_STORE_UNVERIFIED'
  | 'CLUSTER_WORK_HELD';

/** A current problem. */
export interface ClusterWarning {
  /** Identifies the kind of problem, for programs. */
  readonly code: WarningCode;
  /** Describes the problem and its remedy. */
  readonly message: string;
  /** When it began: this node's wall clock, in milliseconds. */
  readonly since: number;
}

export interface WarningScope {
  /** The subject, if one code can apply to several, for example the name of a node. */
  readonly about?: string;
  /** Evaluated on each read. Default: the condition holds until it is cleared. */
  readonly holds?: () => boolean;
  /** The condition ends this many milliseconds after the last `raise`. */
  readonly lastsMs?: number;
}

interface Standing {
  readonly code: WarningCode;
  readonly since: number;
  readonly message: string | (() => string);
  readonly holds: () => boolean;
}

/** Duration of `CLUSTER_PEER_REJECTED` after the last rejection, in milliseconds. */
export const REJECTED_MS = 60_000;
const MESSAGE_BYTES_MAX = 4_096;
/** Maximum number of conditions, because peers can cause them. The oldest is dropped first. */
const STANDING_MAX = 64;

@Injectable()
export class ClusterWarnings {
  private logger: Pick<TextLogger, 'log' | 'warn'> = new TextLogger('Cluster');
  private readonly standing = new Map<string, Standing>();
  private readonly listeners: ((code: WarningCode) => void)[] = [];

  constructor(@Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME) {}

  /** For tests: writes to another logger. */
  static to(logger: Pick<TextLogger, 'log' | 'warn'>): ClusterWarnings {
    const warnings = new ClusterWarnings();
    warnings.logger = logger;
    return warnings;
  }

  /** The listener is also called for a condition that already holds. */
  subscribe(raised: (code: WarningCode) => void): void {
    this.listeners.push(raised);
  }

  /** All current conditions, oldest first. */
  list(): readonly ClusterWarning[] {
    this.review();
    return Array.from(this.standing.values(), ({ code, message, since }) => ({
      code,
      message: typeof message === 'string' ? message : message(),
      since,
    }));
  }

  /**
   * Reports a condition. Logs it unless it already held. The message becomes one line without control characters,
   * because it may contain names that an unauthenticated sender chose.
   */
  raise(code: WarningCode, text: string, scope?: WarningScope): void {
    if (this.hold(code, printable(text, MESSAGE_BYTES_MAX), scope)) this.logWarning(code, text);
    for (const raised of this.listeners) raised(code);
  }

  logWarning(code: WarningCode, text: string): void {
    const message = printable(text, MESSAGE_BYTES_MAX);
    this.logger.warn(`${message} (${code})`);
  }

  /**
   * Like `raise`, but does not log. Returns true if the condition is new. A function as `message` is
   * evaluated on each read.
   */
  hold(code: WarningCode, message: string | (() => string), scope: WarningScope = {}): boolean {
    this.review();
    const { about, holds = () => true, lastsMs = Infinity } = scope;
    const key = keyOf(code, about);
    const until = this.runtime.mono() + lastsMs;
    const known = this.standing.get(key);
    this.standing.set(key, {
      code,
      message,
      since: known?.since ?? this.runtime.wall(),
      holds: () => this.runtime.mono() < until && holds(),
    });
    const [oldest] = this.standing.keys();
    if (oldest !== undefined && this.standing.size > STANDING_MAX) this.standing.delete(oldest);
    return known === undefined;
  }

  /** Ends the condition. Logs `endMessage` if it held. */
  clear(code: WarningCode, about?: string, endMessage?: string): void {
    if (this.standing.delete(keyOf(code, about)) && endMessage !== undefined) this.logger.log(endMessage);
  }

  /** Ends the condition for all subjects. */
  clearAll(code: WarningCode): void {
    for (const [key, standing] of this.standing) if (standing.code === code) this.standing.delete(key);
  }

  private review(): void {
    for (const [key, { holds }] of this.standing) if (!holds()) this.standing.delete(key);
  }
}

function keyOf(code: WarningCode, about = ''): string {
  return `${code} ${about}`;
}

export const HOW_IT_FAILED: Readonly<Record<DialFailure, string>> = {
  refused: 'connection refused',
  unreachable: 'no answer in time',
  rejected: 'rejected, see the log',
  self: 'this is the node itself',
};

/** What to do about a node that is older than the previous release. */
export const UPDATE_PATH =
  'update all nodes to nest-cluster 0.8.0 first, then to 0.9.0, and then to this release';
