/**
 * Starts and stops the data plane with each incarnation, and connects it to the application. The data plane
 * carries both store and bus.
 */
import { Inject, Injectable } from '@nestjs/common';
import { isObserver, isUp, type NodeEvent, type NodeInfo } from '@nest-cluster/protocol';
import { Registers } from './registers/registers.js';
import type { createDataPlane, DataPlane } from './data-plane/data-plane.js';
import type { ClusterView } from '../backend/control-plane.js';
import type { StrategyFacts } from '../options/strategy-facts.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import { StoreClock } from '../coordination/store-clock.js';
import { dataPlaneConfig } from './plane-config.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import {
  CREATE_DATA_PLANE,
  OWN_BUS,
  RESOLVED_OPTIONS,
  RUNTIME,
  OWN_LEADERSHIP,
  CREATE_MIRROR,
} from '../node/tokens.js';
import { NODE_RUNTIME, type Runtime } from '../support/runtime.js';
import type { ConflictResolver } from '../store/conflict-resolver.js';
import { ConditionalEntries } from '../store/registers/conditional-entries.js';
import { withoutEntries } from './without-entries.js';
import { StoreReporter } from '../store/store-reporter.js';
import { DiscoveryWait } from './discovery-wait.js';
import { NodeDisk } from './disk/node-disk.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { MeshNode, type RunningMesh } from './mesh-node.js';
import type { MirroredStore, CreateMirror } from '../backend/mirrored-store.js';

/** Longest time for which a peer that lacks writes delays a shutdown, in milliseconds. */
const HAND_OVER_MS = 5_000;

@Injectable()
export class StoreLifecycle {
  private data: DataPlane | undefined;
  /** The store, if another system keeps the entries. */
  private mirror: MirroredStore | undefined;
  /** Time after which the store no longer waits for the first answer of discovery, in milliseconds. */
  private patienceMs = Infinity;
  private discoveryWait: DiscoveryWait | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(CREATE_DATA_PLANE) private readonly createData: typeof createDataPlane,
    @Inject(CREATE_MIRROR) private readonly createMirror: CreateMirror,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(OWN_LEADERSHIP) private readonly leadership: MainLeadership,
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(StoreReporter) private readonly reporter: StoreReporter,
    @Inject(Registers) private readonly registers: Registers,
    @Inject(NodeDisk) private readonly disk: NodeDisk,
    @Inject(ConditionalEntries) conditional: ConditionalEntries,
    @Inject(StoreClock) private readonly clock: StoreClock,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    bus.internals.writes.setCounter('conditional', conditional.counter);
    node.register('store', {
      connect: (self, running) => this.start(self, running),
      // Discovery ends, so it can no longer justify an empty store (S7).
      release: () => this.discoveryWait?.stop(),
      flush: (timeoutMs) => this.flush(timeoutMs),
      left: () => {
        this.data?.stop('this node left the cluster');
        void this.mirror?.stop();
      },
      closed: () => {
        this.discoveryWait?.stop();
        reporter.close();
      },
      obstacles: {
        storeLags: () => !this.isInSync(),
        nameTaken: () => this.data?.store.isNameTaken ?? false,
      },
    });
  }

  /**
   * Binds the data port. Callers wait for this even during a shutdown, because a plane cannot be
   * closed while it binds.
   */
  async listen(
    facts: StrategyFacts,
    resolver: ConflictResolver | undefined,
  ): Promise<
    Pick<RunningMesh, 'data' | 'store' | 'storeEngine' | 'records'> & { readonly dataPort: number }
  > {
    const { options, bus, node, leadership } = this;
    const config = dataPlaneConfig(options, facts, resolver, {
      handlers: bus.internals.handlers,
      writes: bus.internals.writes,
      registers: this.registers,
      machines: node.parts.flatMap(({ machine }) => machine ?? []),
      leads: (token) => leadership.holds(token),
    });
    // Otherwise a node may start a store alone, so it must know that discovery found no other node (S7).
    if (config.isCounted) this.patienceMs = this.options.discoveryTimeoutMs;
    const disk = options.disk && (await node.shutdown.orStop(this.disk.open(facts)));
    const { storeEngine } = options;
    const data = this.createData({ ...config, disk, ...(storeEngine === undefined && { time: this.clock }) });
    this.data = data;
    const engine = storeEngine && (await storeEngine.connectStore(options.cluster));
    if (storeEngine && engine)
      this.mirror = this.createMirror(storeEngine.name, engine, () => data.store.counters());
    const records = this.mirror && { engine: this.mirror, isShared: true };
    return {
      data,
      store: this.mirror ?? data.store,
      storeEngine: engine,
      records,
      dataPort: await data.listen(),
    };
  }

  /** Starts the store for this incarnation, and copies the data of the other nodes. */
  private start(self: NodeInfo, { plane, data }: RunningMesh): void {
    this.discoveryWait ??= new DiscoveryWait(() => plane.view(), data, this.runtime);
    data.start(self, this.mirror === undefined ? this.reporter : withoutEntries(this.reporter));
    // A client appears as an observer, but may write.
    this.mirror?.start(this.options.role === 'client' ? { ...self, role: undefined } : self, this.reporter);
    this.viewed(plane.view());
    data.leads(undefined, 0);
    this.discoveryWait.start(this.patienceMs);
  }

  /** Forwards the events of the control plane to the store, in order. */
  event(event: NodeEvent): void {
    this.data?.event(event);
  }

  viewed({ quorum, expected, members, voting }: ClusterView): void {
    this.data?.counted(
      quorum,
      expected,
      members.filter(isUp).map(({ node }) => node),
      voting,
    );
    this.discoveryWait?.check();
  }

  /** True once this node has copied or started a store. With an engine that store is empty. */
  get hasReplica(): boolean {
    return this.data?.store.hasPlainEntries ?? false;
  }

  /** While on, this node may copy a store, but starts none. */
  standBack(isOn: boolean): void {
    const { data, discoveryWait } = this;
    if (data === undefined || discoveryWait === undefined) return;
    discoveryWait.isHeld = isOn;
    if (!isOn) return;
    data.discoveryReopened();
    discoveryWait.resume();
  }

  discoveryAnswered(): void {
    this.discoveryWait?.answered();
  }

  /**
   * A link can look open for minutes after the host is gone. A node without a direct link is not replicated
   * with.
   */
  private isInSync(): boolean {
    const { plane, data } = this.node.started();
    if (this.mirror !== undefined) return this.mirror.isReady && !this.mirror.isLagging;
    if (!data.store.isReady || data.store.isLagging) return false;
    const { self, members } = plane.view();
    return members.every(
      ({ node, status, seen }) =>
        node.incarnation === self.incarnation ||
        node.dataPort === 0 ||
        !isUp({ status }) ||
        isObserver(node) ||
        (seen && this.reporter.isConnected(node.incarnation)),
    );
  }

  /** Sends queued messages and writes before this node leaves. */
  private async flush(timeoutMs: number): Promise<void> {
    if ((await this.data?.handOver(Math.min(timeoutMs, HAND_OVER_MS))) === false)
      this.reporter.handOverFailed();
    await this.data?.prepareToLeave(timeoutMs);
  }

  async close(): Promise<void> {
    await this.mirror?.close();
    await this.disk.flush();
    await Promise.all([this.data?.close(), this.disk.close()]);
  }
}
