/** The view of one node. */
import type { ClusterState, Guarantee } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/internal';

/** The cluster as one node sees it. */
export interface NodeReport {
  /** The state of the cluster. */
  readonly state: ClusterState;
  /** Number of expected and of live nodes. */
  readonly size: { readonly expected: number; readonly current: number };
  /** The leader; null if there is none. */
  readonly leader: ReportedLeader | null;
  /** Names of the nodes that it has links to, including itself. */
  readonly sees: readonly string[];
  /** State of its store, and number of entries. */
  readonly store: { readonly ready: boolean; readonly size: number };
  /** Its current problems. */
  readonly warnings: readonly ReportedWarning[];
  /** Versions of nest-cluster and Node, resident memory, and use of one core since the last report. Null if the answer lacks them. */
  readonly process?: {
    readonly version: string;
    readonly nodeVersion: string;
    readonly memoryBytes: number;
    readonly cpuPercent: number;
  } | null;
  /** The version in the `package.json` of its application; null if there is none. */
  readonly applicationVersion?: string | null;
  /** Its option `allowHalt` is set. */
  readonly allowsHalt: boolean;
  /** Traffic of all its links since they were opened. */
  readonly traffic: { readonly bytesIn: number; readonly bytesOut: number };
}

/** The leader, with the guarantee of the responding node that there is no other. */
export interface ReportedLeader {
  /** Name of the leader. */
  readonly node: string;
  /** Fencing token of its term. */
  readonly token: number;
  /** What rules out a second leader. */
  readonly guarantee: Guarantee;
  /** What may still happen in spite of the guarantee: one sentence each. */
  readonly limits: readonly string[];
}

/** Like `ClusterWarning`. A node with another version may have codes that this one does not know. */
export interface ReportedWarning {
  readonly code: string;
  readonly message: string;
  readonly since: number;
}

/** Traffic of one link since it was opened, as counted by the queried node. */
export interface LinkTraffic {
  /** Name of the node at the other end. */
  readonly node: string;
  /** Received bytes. */
  readonly bytesIn: number;
  /** Sent bytes. */
  readonly bytesOut: number;
}

const STATES = ['green', 'yellow', 'red'] as const;
const GUARANTEES = ['quorum', 'engine', 'best-effort'] as const;
/** Larger than any real cluster. Further names are ignored. */
const NAMES_MAX = 65_536;
const WARNINGS_MAX = 64;
const LIMITS_MAX = 64;
const MESSAGE_LENGTH_MAX = 2_000;
const VERSION_LENGTH_MAX = 64;

/** Validates the answer of another node, which may have another version. Undefined if it is invalid. */
export function readReport(answer: unknown): NodeReport | undefined {
  if (!isRecord(answer)) return undefined;
  const { size, store, traffic, leader, applicationVersion, allowsHalt } = answer;
  const state = STATES.find((known) => known === answer['state']);
  if (state === undefined || !isRecord(size) || !isRecord(store) || !isRecord(traffic)) return undefined;
  return {
    state,
    size: { expected: count(size['expected']), current: count(size['current']) },
    leader: isRecord(leader) ? readLeader(leader) : null,
    sees: texts(answer['sees']),
    store: { ready: store['ready'] === true, size: count(store['size']) },
    warnings: readWarnings(answer['warnings']),
    process: readProcess(answer['process']),
    applicationVersion:
      typeof applicationVersion === 'string' ? applicationVersion.slice(0, VERSION_LENGTH_MAX) : null,
    allowsHalt: allowsHalt === true,
    traffic: { bytesIn: count(traffic['bytesIn']), bytesOut: count(traffic['bytesOut']) },
  };
}

export function readTraffic(answer: unknown): readonly LinkTraffic[] {
  if (!Array.isArray(answer)) return [];
  return answer.slice(0, NAMES_MAX).flatMap((link: unknown) => {
    if (!isRecord(link) || typeof link['node'] !== 'string') return [];
    return { node: link['node'], bytesIn: count(link['bytesIn']), bytesOut: count(link['bytesOut']) };
  });
}

function readProcess(process: unknown): NodeReport['process'] {
  if (!isRecord(process)) return null;
  const [version = '', nodeVersion = ''] = texts([process['version'], process['nodeVersion']]).map((text) =>
    text.slice(0, VERSION_LENGTH_MAX),
  );
  return {
    version,
    nodeVersion,
    memoryBytes: count(process['memoryBytes']),
    cpuPercent: count(process['cpuPercent']),
  };
}

function readWarnings(warnings: unknown): readonly ReportedWarning[] {
  if (!Array.isArray(warnings)) return [];
  return warnings.slice(0, WARNINGS_MAX).flatMap((warning: unknown) => {
    if (!isRecord(warning)) return [];
    const { code, message, since } = warning;
    if (typeof code !== 'string' || typeof message !== 'string') return [];
    return { code, message: message.slice(0, MESSAGE_LENGTH_MAX), since: count(since) };
  });
}

function readLeader(leader: Readonly<Record<string, unknown>>): NodeReport['leader'] {
  const guarantee = GUARANTEES.find((known) => known === leader['guarantee']) ?? 'best-effort';
  if (typeof leader['node'] !== 'string') return null;
  const limits = texts(leader['limits'])
    .slice(0, LIMITS_MAX)
    .map((limit) => limit.slice(0, MESSAGE_LENGTH_MAX));
  return { node: leader['node'], token: count(leader['token']), guarantee, limits };
}

function count(value: unknown): number {
  return typeof value === 'number' && Number.isFinite(value) ? value : 0;
}

function texts(value: unknown): readonly string[] {
  if (!Array.isArray(value)) return [];
  return value.slice(0, NAMES_MAX).filter((text: unknown) => typeof text === 'string');
}
