/** In production, refuses a handler whose accepted schedules would be lost in a restart, or evicted (Q1), and likewise the opening of an election (L20). */
import { ClusterError } from '@nest-cluster/protocol';
import type { Runtime } from '../../support/runtime.js';
import type { StoreEngine } from '../../backend/store-engine.js';
import { askAtStart } from '../../node/ask-at-start.js';
import { isTestCluster } from '../../options/node-address.js';
import { signOfProduction } from '../../options/production.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';

const NO_STORAGE =
  'a stop of all nodes would lose them. Set an engine (CLUSTER_ENGINE), give each node a disk (CLUSTER_STORE_DIRECTORY)';

export class StorageCheck {
  /** Undefined if this node may lose schedules. Clients, observers and the clusters of tests keep nothing. */
  private readonly sign: string | undefined;
  /** Why schedules may be lost, and the remedy. */
  private danger: string | undefined;
  private handler: string | undefined;
  private asking: Promise<unknown> | undefined;

  constructor(
    { env, cluster, role, engine, storeEngine, disk, schedulesInMemory }: ResolvedOptions,
    private readonly runtime: Runtime,
  ) {
    const mayLose = schedulesInMemory || role !== 'member' || isTestCluster(cluster);
    this.sign = mayLose ? undefined : signOfProduction(env);
    this.danger = (engine ?? storeEngine ?? disk) ? undefined : NO_STORAGE;
  }

  /** Throws `CLUSTER_OPTIONS_INVALID` for a danger that is known by now. */
  checkHandler(label: string): void {
    this.handler ??= label;
    this.refuseDanger(`${label} handles schedules`);
  }

  async checkOpening(name: string, engine: StoreEngine | undefined, shutdown: AbortSignal): Promise<void> {
    await this.checkEngine(engine, shutdown);
    await this.asking;
    this.refuseDanger(`${name} was not opened: open elections must last`);
  }

  /** Only a node with a handler waits for the answer. Any other keeps it for the handlers of lazy modules. */
  checkEngine(engine: StoreEngine | undefined, shutdown: AbortSignal): Promise<void> | undefined {
    const explain = engine?.explainEviction?.bind(engine);
    if (this.sign === undefined || explain === undefined) return undefined;
    this.asking ??= askAtStart(explain, this.runtime, shutdown).then((danger) => (this.danger = danger));
    const { handler } = this;
    return handler === undefined ? undefined : this.asking.then(() => this.checkHandler(handler));
  }

  private refuseDanger(use: string): void {
    const { sign, danger } = this;
    if (sign !== undefined && danger !== undefined)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        `${use} in production (${sign}), but ${danger}, or accept that loss with schedulesInMemory (CLUSTER_SCHEDULES_IN_MEMORY=true)`,
      );
  }
}
