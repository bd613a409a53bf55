/** Reads the state of a process: its view, waiting partitions, and all keys of the clients. */
import type { NodeState } from '../history/records.js';
import type { NodeProcess } from '../lab/node-process.js';
import { call, fieldOf, textOf } from './http.js';
import { KEYS } from './store-clients.js';

const PAGE = 1_000;
const AT_ONCE = 24;
const TIMEOUT_MS = 5_000;

export interface NodeSnapshot {
  readonly node: NodeProcess;
  readonly state: string;
  readonly isReady: boolean;
  /** Number of keys, including those of an incomplete copy. */
  readonly size: number;
  readonly leader: string;
  /** Number of connected replicas, and of those that hold everything this one holds. */
  readonly replicas: number;
  readonly inSync: number;
  readonly partitions: readonly PartitionSnapshot[];
}

export interface PartitionSnapshot {
  readonly id: string;
  readonly state: string;
  readonly sides: readonly (readonly string[])[];
}

/** Undefined without a response. */
export async function snapshotOf(node: NodeProcess): Promise<NodeSnapshot | undefined> {
  const { status, body } = await call(node, '/cluster', { timeoutMs: TIMEOUT_MS });
  if (status !== 200) return undefined;
  const store = fieldOf(body, 'store');
  const replicas = fieldOf(store, 'replicas');
  return {
    node,
    state: textOf(body, 'state'),
    isReady: fieldOf(store, 'ready') === true,
    size: Number(textOf(store, 'size')),
    leader: textOf(fieldOf(body, 'leader'), 'node'),
    replicas: Number(textOf(replicas, 'all')),
    inSync: Number(textOf(replicas, 'inSync')),
    partitions: (fieldOf(body, 'partitions') ?? []) as readonly PartitionSnapshot[],
  };
}

/** All keys of the clients, sorted; undefined without a response or a store. */
export async function keysOf(node: NodeProcess): Promise<string[] | undefined> {
  const keys: string[] = [];
  let cursor = '';
  do {
    const from = cursor === '' ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const path = `/cluster/keys?prefix=${encodeURIComponent(KEYS)}&limit=${PAGE}${from}`;
    const { status, body } = await call(node, path, { timeoutMs: TIMEOUT_MS });
    if (status !== 200) return undefined;
    keys.push(...(fieldOf(body, 'keys') as string[]));
    cursor = textOf(body, 'cursor');
  } while (cursor !== '');
  return keys;
}

/** Number of keys with this prefix; undefined without a response or a store. */
export async function countOf(node: NodeProcess, prefix: string): Promise<number | undefined> {
  const path = `/cluster/keys?prefix=${encodeURIComponent(prefix)}&limit=1`;
  const { status, body } = await call(node, path, { timeoutMs: TIMEOUT_MS });
  return status === 200 ? Number(textOf(body, 'total')) : undefined;
}

export async function entriesOf(node: NodeProcess): Promise<Record<string, string> | undefined> {
  const keys = await keysOf(node);
  if (keys === undefined) return undefined;
  const entries: Record<string, string> = {};
  const left = [...keys];
  const work = async () => {
    for (let key = left.pop(); key !== undefined; key = left.pop()) {
      const { status, body } = await call(node, `/cluster/keys/${encodeURIComponent(key)}`, {
        timeoutMs: TIMEOUT_MS,
      });
      if (status === 200) entries[key] = textOf(body, 'value');
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, work));
  return Object.fromEntries(Object.entries(entries).sort(([one], [other]) => (one < other ? -1 : 1)));
}

export function stateOf(
  { node, state, isReady, partitions }: NodeSnapshot,
  entries: Readonly<Record<string, string>>,
  t0: number,
  t1: number,
): NodeState {
  const waiting = partitions.filter((partition) => partition.state === 'waiting').length;
  return { node: node.id, host: node.host, state, isReady, waiting, t0, t1, entries };
}
