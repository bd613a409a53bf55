/** The nodes of a written history, and what a test can read from them. */
import type { ClusterView } from '@nest-cluster/core/internal';
import { STORE_DEFAULTS } from '@nest-cluster/protocol';
import type { Partition } from '@nest-cluster/protocol';
import { oneLeader } from '../checkers/l1-one-leader.js';
import type { Process } from '../process.js';
import type { FullImplementation } from '../product.js';
import type { StoreNode } from '../store/store-node.js';
import { World } from '../world.js';
import { settingsOf } from './history-settings.js';
import type { HistoryOptions } from './history-settings.js';
import { HistoryStores } from './history-stores.js';

/** Nodes in virtual time, by names of one letter. */
export class HistoryNodes {
  /** The state of the run. */
  readonly world: World;
  protected readonly stores: HistoryStores;

  constructor(
    implementation: FullImplementation,
    protected readonly options: HistoryOptions,
  ) {
    this.world = new World(settingsOf(options), implementation);
    this.stores = new HistoryStores(this.world, implementation.store, {
      ...STORE_DEFAULTS,
      ...options.store,
    });
    this.world.checkers.all.push(oneLeader(this.world), this.stores);
  }

  /** Value of a key on this node; undefined if it is missing. */
  get(name: string, key: string): string | undefined {
    return this.stores.get(this.store(name), key);
  }

  /** Value of a key on each of these nodes; undefined if it is missing. */
  all(names: string, key: string): (string | undefined)[] {
    return names.split('').map((name) => this.get(name, key));
  }

  /** Number of entries on this node. */
  size(name: string): number {
    return this.store(name).machine.size;
  }

  /** True once this node has the store. */
  isReady(name: string): boolean {
    return this.store(name).ready;
  }

  /** True if it replicates with all nodes that it sees. */
  isInSync(name: string): boolean {
    const { connected, process } = this.store(name);
    return [...this.world.viewOf(process).up.values()].every(({ incarnation }) => connected.has(incarnation));
  }

  /** True if the first node considers the other one up. */
  sees(name: string, other: string): boolean {
    return this.world.viewOf(this.process(name)).sees(this.process(other).info);
  }

  /** The cluster as this node sees it. */
  view(name: string): ClusterView {
    return this.process(name).view();
  }

  /** Names of the nodes that consider themselves leader. */
  leaders(): string[] {
    return [...this.world.running].filter((each) => each.isLeader()).map(({ info }) => info.name);
  }

  /** Waiting partitions on this node. */
  waiting(name: string): readonly Partition[] {
    return this.store(name)
      .machine.status()
      .partitions.filter(({ state }) => state === 'waiting');
  }

  /** Names of the running nodes. */
  names(): string {
    return [...this.world.running].map(({ info }) => info.name).join('');
  }

  protected seesNone(name: string, others: string): boolean {
    return others.split('').every((other) => !this.sees(name, other));
  }

  protected process(name: string): Process {
    const found = [...this.world.running].find(({ info }) => info.name === name);
    if (found === undefined) throw new Error(`${name} does not run`);
    return found;
  }

  protected store(name: string): StoreNode {
    return this.stores.of(this.process(name));
  }
}
