/**
 * Starts and stops this node with the Nest application.
 *
 * N1: membership starts in `onApplicationBootstrap` and does not wait for peers, unless `waitForQuorum` is
 * set. N2: leadership is handed over in `onModuleDestroy`; links stay open until `onApplicationShutdown`,
 * where the node leaves. No signal handlers, no `process.exit`. N6: a start that fails or is cut short
 * releases everything and settles all pending promises.
 */
import {
  Inject,
  Injectable,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
  type OnModuleDestroy,
} from '@nestjs/common';
import { createQuorumLeadership, type createControlPlane } from '../../planes/index.js';
import type { ControlPlane } from '../../ports/control-plane.js';
import { ApplicationParts } from './application-parts.js';
import { attempt } from './attempt.js';
import { namePort } from './bind-failure.js';
import type { Cluster } from '../cluster.js';
import { NodeReporter } from '../events/node-reporter.js';
import { NodeLifecycle } from './node-lifecycle.js';
import { isNameChosen, planeConfig } from '../options/plane-config.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { quorumReached } from './quorum-wait.js';
import type { ClusterLeadership } from '../leadership/cluster-leadership.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { VersionGate } from './version-gate.js';
import { Shutdown } from './shutdown.js';
import { StoreLifecycle } from '../store/store-lifecycle.js';
import { CREATE_CONTROL_PLANE, OWN_CLUSTER, OWN_LEADERSHIP, RESOLVED_OPTIONS } from '../tokens.js';
import { runtimeOf } from '../../ports/runtime.js';
import { VoterLifecycle } from '../voters/voter-lifecycle.js';
import { assumptionsOf } from '../options/voting-options.js';

@Injectable()
export class ClusterRuntime implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  private readonly shutdown = new Shutdown();
  private plane: ControlPlane | undefined;
  private gate: VersionGate | undefined;
  private starting: Promise<void> | undefined;
  private closing: Promise<void> | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(CREATE_CONTROL_PLANE) private readonly createPlane: typeof createControlPlane,
    @Inject(ApplicationParts) private readonly application: ApplicationParts,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(NodeLifecycle) private readonly node: NodeLifecycle,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(NodeReporter) private readonly reporter: NodeReporter,
    @Inject(OWN_LEADERSHIP) private readonly leadership: ClusterLeadership,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(VoterLifecycle) private readonly voting: VoterLifecycle,
  ) {}

  async onApplicationBootstrap(): Promise<void> {
    this.application.explore();
    this.starting = this.start();
    try {
      await this.starting;
      this.application.started();
    } catch (error) {
      if (this.shutdown.hasBegun) return this.shutdown.cutShort();
      await this.close();
      throw error;
    }
  }

  async onModuleDestroy(): Promise<void> {
    this.beginShutdown();
    await this.node.handOver();
  }

  async onApplicationShutdown(signal?: string): Promise<void> {
    await this.close();
    this.shutdown.end(signal);
  }

  /**
   * Settles everything that waits for this node (N6). Open requests may be waiting, and Nest waits for open
   * requests.
   */
  private beginShutdown(): void {
    this.shutdown.begin();
    this.application.stop();
    this.node.rejectWaiting();
  }

  private async start(): Promise<void> {
    const { options, shutdown, application, cluster, node, store, reporter, voting } = this;
    shutdown.check();
    const loaded = await shutdown.orStop(application.strategy());
    const resolver = await shutdown.orStop(application.resolver());
    const dataPort = await namePort('data', store.listen(loaded.facts, resolver));
    shutdown.check();
    const plane = this.createPlane(planeConfig(options, loaded.facts, dataPort));
    this.plane = plane;
    const quorum = createQuorumLeadership(plane, assumptionsOf(options, loaded.facts));
    const self = await shutdown.orStop(namePort('control', plane.listen()));
    const keepsName = isNameChosen(options, loaded.facts);
    reporter.attach(plane, keepsName);
    store.attach(plane);
    voting.attach(plane, loaded.facts, () => reporter.reviewState());
    node.attach({ plane, shutdown, keepsName }, loaded, application.leadership(quorum));
    const gate = this.gateOf(plane);
    this.gate = gate;
    cluster.attach({
      plane,
      voting,
      isStoreInSync: () => store.isInSync(),
      isMember: () => node.isMember && !shutdown.hasBegun && !store.isNameTaken && !gate.isClosed,
      isKeptOut: () => gate.isClosed,
      leave: () => node.leave(),
      rejoin: () => node.rejoin(),
    });
    const entered = node.enter(self);
    plane.start(gate, store, node, reporter, quorum, voting);
    reporter.reviewState();
    await shutdown.orStop(entered);
    await quorumReached(cluster, options.waitForQuorum, () => store.isReady, shutdown, runtimeOf(options));
    shutdown.check();
  }

  private gateOf(plane: ControlPlane): VersionGate {
    const { options, warnings, store, leadership, reporter } = this;
    return new VersionGate({
      plane,
      warnings,
      runtime: runtimeOf(options),
      redialMaxMs: options.membership.redialMaxMs,
      hasStore: () => store.hasReplica,
      changed: (isClosed) => {
        store.standBack(isClosed);
        leadership.standBack(isClosed);
        reporter.keptOut(isClosed);
      },
    });
  }

  private close(): Promise<void> {
    this.closing ??= this.closeAll();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    const { node, store, cluster, reporter } = this;
    // Do not report the other members as down when this node stops.
    reporter.stop();
    this.beginShutdown();
    await this.starting?.catch(() => undefined);
    const { plane } = this;
    await node.stopServices();
    await attempt('send its last messages', () => store.prepareToLeave());
    await attempt('leave the cluster', async () => plane?.leave());
    await attempt('close the store', () => store.close());
    await attempt('close the links', async () => plane?.close());
    this.gate?.stop();
    cluster.attach(undefined);
    this.voting.detach();
    store.detach();
    reporter.close();
  }
}
