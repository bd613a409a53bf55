/**
 * Starts and stops the data plane with each incarnation, and connects it to the application. The data plane
 * carries both store and bus.
 */
import { Inject, Injectable } from '@nestjs/common';
import { isObserver, isUp, type Incarnation, type NodeEvent, type NodeInfo } from '@nest-cluster/protocol';
import { EphemeralEntries, Registers, type createDataPlane, type DataPlane } from '../../planes/index.js';
import type { ClusterView, ControlPlane } from '../../ports/control-plane.js';
import type { LeaderView } from '../../ports/leadership-provider.js';
import type { StrategyFacts } from '../discovery/strategy-facts.js';
import type { ClusterBus } from '../bus/cluster-bus.js';
import { dataPlaneConfig } from '../options/plane-config.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { CREATE_DATA_PLANE, OWN_BUS, OWN_STORE, RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import type { ClusterStore } from './cluster-store.js';
import type { ConflictResolver } from './conflict-resolver.js';
import { MirrorStore } from './engine/mirror-store.js';
import { withoutEntries } from './engine/without-entries.js';
import { StoreReporter } from './store-reporter.js';
import { DiscoveryWait } from './discovery-wait.js';

/** Longest time for which a peer that lacks writes delays a shutdown, in milliseconds. */
const HAND_OVER_MS = 5_000;

interface Attached {
  readonly plane: Pick<ControlPlane, 'view'>;
  readonly data: DataPlane;
  readonly discoveryWait: DiscoveryWait;
}

@Injectable()
export class StoreLifecycle {
  private data: DataPlane | undefined;
  /** The store, if another system keeps the entries. */
  private mirror: MirrorStore | undefined;
  /** Time after which the store no longer waits for the first answer of discovery, in milliseconds. */
  private patienceMs = Infinity;
  private attached: Attached | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(CREATE_DATA_PLANE) private readonly createData: typeof createDataPlane,
    @Inject(OWN_STORE) private readonly store: ClusterStore,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(EphemeralEntries) private readonly entries: EphemeralEntries,
    @Inject(Registers) private readonly registers: Registers,
    @Inject(StoreReporter) private readonly reporter: StoreReporter,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /**
   * Resolves with the data port. Callers wait for this even during a shutdown, because a plane cannot be
   * closed while it binds.
   */
  async listen(facts: StrategyFacts, resolver: ConflictResolver | undefined): Promise<number> {
    const { options, bus, entries, registers } = this;
    const config = dataPlaneConfig(options, facts, resolver, { handlers: bus.handlers, entries, registers });
    // Otherwise a node may start a store alone, so it must know that discovery found no other node (S7).
    if (config.isCounted) this.patienceMs = this.options.discoveryTimeoutMs;
    const data = this.createData(config);
    this.data = data;
    const { storeEngine } = options;
    if (storeEngine !== undefined) {
      const engine = await storeEngine.connectStore(options.cluster);
      this.mirror = new MirrorStore(
        storeEngine.name,
        engine,
        options.store,
        () => data.store.counters(),
        this.runtime,
      );
    }
    return data.listen();
  }

  /** Called when the control plane listens. Makes store and bus usable. */
  attach(plane: Pick<ControlPlane, 'view'>): void {
    const { data } = this;
    if (data === undefined) return;
    this.attached = { plane, data, discoveryWait: new DiscoveryWait(() => plane.view(), data, this.runtime) };
    this.store.ephemeralEntries.changed = (change) => this.reporter.changed(change);
    this.store.conditional.changed = (change) => this.reporter.changed(change);
    this.store.attach(this.mirror ?? data.store);
    this.bus.attach(data);
  }

  /** Starts the store for this incarnation, and copies the data of the other nodes. */
  start(self: NodeInfo, leader: LeaderView | null): void {
    if (this.attached === undefined) return;
    const { plane, data, discoveryWait } = this.attached;
    data.start(self, this.mirror === undefined ? this.reporter : withoutEntries(this.reporter));
    this.mirror?.start(self, this.reporter);
    this.viewed(plane.view());
    this.leaderKnown(leader);
    discoveryWait.start(this.patienceMs);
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
    this.attached?.discoveryWait.check();
  }

  /** `leads`: whether this node leads with this token now. The registers check it before each answer (L1). */
  checkLease(leads: (token: number) => boolean): void {
    this.registers.leads = leads;
  }

  leaderKnown(leader: LeaderView | null): void {
    this.data?.leads(leader?.incarnation as Incarnation | undefined, leader?.token ?? 0);
  }

  /** True once this node has copied or started a store. With an engine that store is empty. */
  get hasReplica(): boolean {
    return this.data?.store.isReady ?? false;
  }

  /** While on, this node may copy a store, but starts none. */
  standBack(isOn: boolean): void {
    if (this.attached === undefined) return;
    const { data, discoveryWait } = this.attached;
    discoveryWait.isHeld = isOn;
    if (!isOn) return;
    data.discoveryReopened();
    discoveryWait.start(0);
  }

  discoveryAnswered(): void {
    this.attached?.discoveryWait.answered();
  }

  get isReady(): boolean {
    return this.store.ready;
  }

  /** The data planes of other nodes refuse this one. */
  get isNameTaken(): boolean {
    return this.data?.store.isNameTaken ?? false;
  }

  /**
   * A link can look open for minutes after the host is gone. A node without a direct link is not replicated
   * with.
   */
  isInSync(): boolean {
    if (this.attached === undefined) return false;
    const { plane, data } = this.attached;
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

  /** Discovery has ended, so it can no longer justify an empty store (S7). */
  stopDiscoveryWait(): void {
    this.attached?.discoveryWait.stop();
  }

  /** Sends queued messages and writes before this node leaves. */
  async prepareToLeave(): Promise<void> {
    if ((await this.data?.handOver(Math.min(this.options.shutdownTimeoutMs, HAND_OVER_MS))) === false)
      this.reporter.handOverFailed();
    await this.data?.prepareToLeave(this.options.shutdownTimeoutMs);
  }

  /** The node left the cluster. The port stays bound for the next incarnation. */
  stop(reason: string): void {
    this.data?.stop(reason);
    void this.mirror?.stop();
  }

  /** Settles everything that waits for the store (N6). */
  rejectWaiting(): void {
    this.store.rejectWaiting();
  }

  async close(): Promise<void> {
    await this.mirror?.close();
    await this.data?.close();
  }

  detach(): void {
    this.stopDiscoveryWait();
    this.store.attach(undefined);
    this.bus.attach(undefined);
    this.reporter.close();
  }
}
