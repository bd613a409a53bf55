/**
 * Starts and stops this node with the Nest application.
 *
 * N1: membership starts before the bootstrap hooks and does not wait for peers, unless `waitForQuorum` is
 * set. N2: `ClusterDrainModule` hands its work over; links stay open until `onApplicationShutdown`,
 * where the node leaves. No signal handlers, no `process.exit`. N6: a start that fails or is cut short
 * releases everything and settles all pending promises. N16: so does a failure of the application's own start or shutdown.
 */
import { Inject, Injectable, type OnApplicationShutdown } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { ClusterError } from '@nest-cluster/protocol';
import { runtimeOf, type Cancel } from '../../ports/runtime.js';
import { TextLogger } from '../text-logger.js';
import { watchFailures } from './application-failures.js';
import { ApplicationParts } from './application-parts.js';
import type { Cluster } from '../cluster.js';
import { NodeReporter } from '../node-reporter.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { awaitQuorum } from './quorum-wait.js';
import { ShortProcess } from './short-process.js';
import { BACKEND, OWN_CLUSTER, RESOLVED_OPTIONS } from '../tokens.js';
import { LocalNode } from '../node/local-node.js';
import type { Backend } from '../node/backend.js';

/** An application whose port is taken has so long to try again, in milliseconds. */
const LISTEN_AGAIN_MS = 1_000;

@Injectable()
export class ClusterRuntime implements OnApplicationShutdown {
  private starting: Promise<void> | undefined;
  private closing: Promise<void> | undefined;
  private cancelGivingUp: Cancel | undefined;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(BACKEND) private readonly backend: Backend,
    @Inject(ApplicationParts) private readonly application: ApplicationParts,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(NodeReporter) private readonly reporter: NodeReporter,
    @Inject(ShortProcess) private readonly shortProcess: ShortProcess,
    @Inject(ModulesContainer) modules: ModulesContainer,
  ) {
    watchFailures(modules, {
      failed: (phase) => this.leaveAfterFailure(phase),
      listens: () => {
        this.cancelGivingUp?.();
        if (node.hasFailed) throw leftAfterFailure();
      },
      couldNotListen: () => {
        this.cancelGivingUp?.();
        const giveUp = (): void => void this.leaveAfterFailure('start');
        this.cancelGivingUp = runtimeOf(options).background(LISTEN_AGAIN_MS, giveUp);
      },
    });
  }

  async bootstrap(): Promise<void> {
    if (this.node.hasFailed) throw leftAfterFailure();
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

  /** The node's sockets would keep the process alive, and the node would go on leading. */
  private async leaveAfterFailure(phase: 'start' | 'shutdown'): Promise<void> {
    const { node } = this;
    if (phase === 'start' && (this.starting === undefined || node.shutdown.hasBegun || this.closing)) return;
    if (phase === 'start') {
      node.hasFailed = true;
      this.application.endListeners();
      new TextLogger('Cluster').warn(
        'the start of the application has failed, so this node leaves the cluster',
      );
    }
    node.beginShutdown();
    const leaving = node.drain().then(() => this.onApplicationShutdown());
    runtimeOf(this.options).passTimeFor?.(leaving);
    if (node.gate.canWait) await leaving;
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
    await orRefusal(awaitQuorum(cluster, options.waitForQuorum, node));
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

function leftAfterFailure(): ClusterError {
  return new ClusterError(
    'CLUSTER_STOPPED',
    'the start of this application has failed, so its node has left the cluster; create a new application',
  );
}
