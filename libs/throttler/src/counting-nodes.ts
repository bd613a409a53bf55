/**
 * Finds the nodes that may have counted a client. A count can last longer than the cluster remembers its node, so the counts
 * of forgotten nodes are listed by client.
 */
import type { Cluster, ClusterStore, StoreEvent } from '@nest-cluster/core';

const KEYS = 'throttler:*:*';
/** A list of the nodes is used for this time, in milliseconds. Meanwhile, the counts of a new node are found like those of a forgotten one. */
const REUSE_MS = 100;

/** Stands for a node in the key of a count that the leader decides. No node has this name. */
export const ALL_NODES = '(all)';

export function keyOf(id: string, node: string): string {
  return `throttler:${id}:${node}`;
}

export interface Names {
  readonly self: string;
  /** Number of nodes that may count now, with this one. */
  readonly running: number;
  /** The other nodes that may have counted this client. */
  othersOf(id: string): readonly string[];
}

export class CountingNodes {
  private readonly forgotten = new Map<string, Set<string>>();
  /** The nodes whose counts are not in `forgotten`. Undefined if the store must be searched. */
  private known: ReadonlySet<string> | undefined;
  private last: { readonly at: number; readonly names: Names } | undefined;

  constructor(
    private readonly store: ClusterStore,
    private readonly cluster: Cluster,
  ) {}

  /** The result is valid for this turn of the event loop. May throw while this node has no store. */
  read(now: number): Names {
    if (this.last === undefined || this.known === undefined || now - this.last.at >= REUSE_MS)
      this.last = { at: now, names: this.listNodes() };
    return this.last.names;
  }

  private listNodes(): Names {
    const self = this.cluster.self.name;
    const { nodes } = this.cluster;
    const running =
      1 + nodes.filter(({ name, status }) => name !== self && status !== 'down' && status !== 'left').length;
    const names = new Set([self, ...nodes.map(({ name }) => name)]);
    if (this.known === undefined || [...this.known].some((name) => !names.has(name))) {
      this.known = undefined;
      this.forgotten.clear();
      for (const key of this.store.keys(KEYS)) this.note(key, true, names);
      this.store.subscribe(KEYS, this.changed);
    }
    this.known = names;
    const others = [...names].filter((name) => name !== self);
    const othersOf = (id: string): readonly string[] => {
      const forgotten = this.forgotten.get(id);
      return forgotten ? [...others, ...[...forgotten].filter((name) => !names.has(name))] : others;
    };
    return { self, running, othersOf };
  }

  private readonly changed = (event: StoreEvent): void => {
    if (event.type === 'storeMissed') this.known = undefined;
    else if (this.known !== undefined) this.note(event.key, event.type === 'storeWritten', this.known);
  };

  private note(key: string, exists: boolean, known: ReadonlySet<string>): void {
    const [, id = ''] = key.split(':', 2);
    const node = key.slice(keyOf(id, '').length);
    if (node === ALL_NODES) return;
    const nodes = this.forgotten.get(id);
    if (exists && !known.has(node)) this.forgotten.set(id, (nodes ?? new Set<string>()).add(node));
    else if (nodes?.delete(node) === true && nodes.size === 0) this.forgotten.delete(id);
  }
}
