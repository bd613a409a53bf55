/**
 * Starts and stops this node with the Nest application.
 *
 * N1: membership starts before the bootstrap hooks and does not wait for peers, unless `waitForQuorum` is
 * set. N2: `ClusterDrainModule` hands its work over; links stay open until `onApplicationShutdown`,
 * where the node leaves. No signal handlers, no `process.exit`. N6: a start that fails or is cut short
 * releases everything and settles all pending promises.
 */
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { ApplicationParts } from './application-parts.js';
import type { Cluster } from '../cluster.js';
import { NodeReporter } from '../node-reporter.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { quorumReached } from './quorum-wait.js';
import { ShortProcess } from './short-process.js';
import { BACKEND, OWN_CLUSTER, RESOLVED_OPTIONS } from '../tokens.js';
import { runtimeOf } from '../../ports/runtime.js';
import { LocalNode } from '../node/local-node.js';
import type { Backend } from '../node/backend.js';

@Injectable()
export class ClusterRuntime implements OnApplicationShutdown {
  private starting: Promise<void> | undefined;
  private closing: Promise<void> | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(BACKEND) private readonly backend: Backend,
    @Inject(ApplicationParts) private readonly application: ApplicationParts,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(NodeReporter) private readonly reporter: NodeReporter,
    @Inject(ShortProcess) private readonly shortProcess: ShortProcess,
  ) {}

  async bootstrap(): Promise<void> {
    // `init()` of a microservice calls the hook twice.
    if (this.node.running !== undefined) return;
    this.application.explore();
    this.starting = this.start();
    try {
      await this.starting;
    } catch (error) {
      if (this.node.shutdown.hasBegun) return this.node.shutdown.cutShort();
      await this.close();
      throw error;
    }
  }

  async onApplicationShutdown(signal?: string): Promise<void> {
    await this.close();
    this.node.shutdown.end(signal);
  }

  private async start(): Promise<void> {
    const { options, cluster, node, reporter } = this;
    const { shutdown } = node;
    shutdown.check();
    const { running, self, join, orRefusal } = await this.backend.open();
    shutdown.check();
    const entered = node.start(running, self);
    join();
    reporter.reviewState();
    await shutdown.orStop(entered);
    if (options.role === 'client') return orRefusal(this.shortProcess.awaitCluster());
    await orRefusal(
      quorumReached(
        cluster,
        options.waitForQuorum,
        () => running.store.isReady,
        shutdown,
        runtimeOf(options),
      ),
    );
    shutdown.check();
  }

  private close(): Promise<void> {
    this.closing ??= this.closeAll();
    return this.closing;
  }

  private async closeAll(): Promise<void> {
    const { node, reporter } = this;
    // Do not report the other members as down when this node stops.
    reporter.stop();
    node.beginShutdown();
    await this.starting?.catch(() => undefined);
    await node.close(() => this.backend.close());
  }
}
