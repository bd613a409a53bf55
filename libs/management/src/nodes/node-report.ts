/** The view of one node. */
import { isRecord } from '@nest-cluster/core/internal';
import type { LinkTraffic, NodeReport } from '../openapi/response-types.js';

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

function readWarnings(warnings: unknown): NodeReport['warnings'] {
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
