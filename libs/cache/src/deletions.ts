/**
 * Lets a delete win over what the store cannot delete: a running load, and in a mesh a write that has not reached the deleting node. That
 * node asks the others, and each answers when it has stopped its loads and deleted its own writes. So no clock and no time window decides.
 */
import { Cluster, ClusterBus, type ClusterStore } from '@nest-cluster/core';
import {
  inBatches,
  inSlices,
  runtimeOf,
  settlesWithin,
  unfenced,
  withoutClaim,
} from '@nest-cluster/core/internal';
import { hideEntry } from './hidden-entry.js';
import { Patience, WAIT_MS } from './patience.js';

/** A write that the deleting node has deleted itself. */
interface Seen {
  readonly node: string;
  readonly time: number;
}
/** One key of the store, or all that begin with a text. */
type Deletion = { readonly key: string; readonly deleted?: Seen | undefined } | { readonly start: string };
/** A single deletion is the question of a node that begins to listen. */
type Message = Deletion | { readonly all: readonly Deletion[] };
/** Stops a load. Resolves when the value that it may be writing is deleted. Never rejects. */
type Watcher = () => Promise<unknown> | undefined;

const TOPIC = 'nest-cluster:cache-deleted';
const AT_ONCE = 256;
/** A request stays open for longer than its caller waits, so that a busy node still acts on it. In milliseconds. */
const REQUEST_MS = 30_000;
const byStore = new WeakMap<ClusterStore, Deletions>();

export class Deletions {
  private readonly watchers = new Map<string, Set<Watcher>>();
  private readonly bus: ClusterBus<{ readonly [TOPIC]: { readonly body: Message; readonly answer: void } }>;
  private readonly hasEngine: boolean;
  /** Nodes with an overdue answer. They still get each deletion, but nobody waits for them. */
  private readonly late = new Set<string>();
  private batch: { readonly all: Deletion[]; readonly answered: Promise<unknown> } | undefined;
  private isHandling = false;
  private listening: Promise<unknown> | undefined;

  private constructor(private readonly store: ClusterStore) {
    this.bus = store.internals.providers.get(ClusterBus);
    this.hasEngine = Boolean(store.internals.providers.get(Cluster).engine);
  }

  static of(store: ClusterStore): Deletions {
    const deletions = byStore.get(store) ?? new Deletions(store);
    byStore.set(store, deletions);
    return deletions;
  }

  /** Call it just before this node deletes the key. Resolves when the nodes have answered or are late, and never rejects. */
  announceDelete(key: string): Promise<unknown> {
    // A mock of the store has no key space.
    const write = this.store.internals?.keySpace.lastWrite(key);
    return this.announce({ key, deleted: write && { node: write.node, time: write.time } });
  }

  /** Like `announceDelete`. Call it after this node has deleted the keys, so that the others have few left. */
  announceClear(start: string): Promise<unknown> {
    return this.announce({ start });
  }

  /** An engine has each write that was awaited, so there the deletes of others find it without this node. */
  guardWrites(): void {
    if (!this.hasEngine) this.handle();
  }

  /** On an engine, other nodes ask only those that listen. One that has answered a later request knows that this one does. */
  listen(): Promise<unknown> {
    this.handle();
    return (this.listening ??= this.bus
      .ask(TOPIC, { key: '' }, { timeoutMs: WAIT_MS })
      .catch(() => undefined));
  }

  /** Returns a function that ends the watch. */
  watch(key: string, deleted: Watcher): () => void {
    const watchers = this.watchers.get(key) ?? new Set();
    this.watchers.set(key, watchers.add(deleted));
    return () => {
      if (watchers.delete(deleted) && watchers.size === 0) this.watchers.delete(key);
    };
  }

  /** Resolves when all nodes have the delete, because they would show the value in between. */
  withdraw(key: string): Promise<unknown> {
    return hideEntry(
      unfenced(() => this.store.delete(key, withoutClaim({ ack: 'all' }))),
      key,
    );
  }

  private announce(deletion: Deletion): Promise<unknown> {
    const stopped = this.stopLoads(deletion);
    if (this.batch === undefined || this.batch.all.length >= AT_ONCE) {
      const all: Deletion[] = [];
      const answered = Promise.resolve().then(() => {
        if (this.batch?.all === all) this.batch = undefined;
        return Promise.allSettled(this.listAsked().map((node) => this.askNode(node, { all })));
      });
      this.batch = { all, answered };
    }
    this.batch.all.push(deletion);
    const own = stopped.map((stop) => settlesWithin(WAIT_MS, stop, runtimeOf(this.store)));
    return Promise.all([this.batch.answered, ...own]);
  }

  private listAsked(): readonly string[] {
    const { bus } = this;
    // A mock of the bus has no node.
    if (!bus.internals?.node.running?.data.isMember) return [];
    const { self, nodes } = this.store.internals.providers.get(Cluster);
    const names = this.hasEngine ? bus.handlersOf(TOPIC) : nodes.map(({ name }) => name);
    return names.filter((name) => name !== self.name);
  }

  private async askNode(node: string, message: Message): Promise<void> {
    const { bus, late } = this;
    if (late.has(node)) return bus.send(node, TOPIC, message);
    // A node that is down or has no cache has nothing to delete.
    const answer = bus.request(node, TOPIC, message, { timeoutMs: REQUEST_MS }).catch(() => undefined);
    if (await settlesWithin(WAIT_MS, answer, runtimeOf(this.store))) return;
    late.add(node);
    void answer.then(() => late.delete(node));
  }

  private handle(): void {
    if (this.isHandling) return;
    this.isHandling = true;
    // The cache reports an outage with its own writes, and the deleting node can do nothing about it.
    const applyAll = async (message: Message): Promise<void> =>
      void (await Promise.allSettled(
        ('all' in message ? message.all : [message]).map((deletion) => this.apply(deletion)),
      ));
    this.bus.handle(TOPIC, ({ body }) => applyAll(body), { concurrency: AT_ONCE });
  }

  private async apply(deletion: Deletion): Promise<void> {
    const { store } = this;
    await Promise.all(this.stopLoads(deletion));
    const patience = Patience.of(store);
    if ('key' in deletion) {
      const { key, deleted } = deletion;
      if (patience.isUnconfirmed(key) || this.mayHoldOwnWrite(key, deleted)) await this.withdraw(key);
      return;
    }
    const { start } = deletion;
    const keys = patience.listUnconfirmed().filter((key) => key.startsWith(start));
    await inSlices(store.keys(), runtimeOf(store), (key) => {
      if (key.startsWith(start) && this.mayHoldOwnWrite(key)) keys.push(key);
    });
    await inBatches(keys, AT_ONCE, runtimeOf(store), (key) => this.withdraw(key));
  }

  /** The writes of a node that is gone belong to all that have them. */
  private mayHoldOwnWrite(key: string, deleted?: Seen): boolean {
    const write = this.store.internals.keySpace.lastWrite(key);
    if (write === undefined) return false;
    // In a mesh, a delete removes only the writes that its node had. A hidden one would then show again, however old it is.
    if (write.hidesOthers) return true;
    const isDeleted =
      deleted !== undefined &&
      (this.hasEngine
        ? write.time <= deleted.time
        : write.time === deleted.time && write.node === deleted.node);
    if (isDeleted) return false;
    const { self, nodes } = this.store.internals.providers.get(Cluster);
    return (
      write.node === self.name || !nodes.some(({ name, status }) => name === write.node && status === 'up')
    );
  }

  private stopLoads(deletion: Deletion): Promise<unknown>[] {
    const keys =
      'key' in deletion
        ? [deletion.key]
        : [...this.watchers.keys()].filter((key) => key.startsWith(deletion.start));
    return keys.flatMap((key) => [...(this.watchers.get(key) ?? [])]).flatMap((stop) => stop() ?? []);
  }
}
