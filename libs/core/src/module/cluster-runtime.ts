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
import { runtimeOf, type Cancel } from '../support/runtime.js';
import { inCleanContext } from '../support/clean-context.js';
import { notReady, StoreAccess } from '../store/store-access.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { watchFailures } from '../host/application-failures.js';
import { ApplicationParts } from './application-parts.js';
import type { Cluster } from '../membership/cluster.js';
import { NodeReporter } from '../membership/node-reporter.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { awaitQuorum } from './quorum-wait.js';
import { ShortProcess } from './short-process.js';
import { BACKEND, OWN_CLUSTER, OWN_EVENTS, OWN_LEADERSHIP, RESOLVED_OPTIONS } from '../node/tokens.js';
import { LocalNode } from '../node/local-node.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { NodeLeadership } from '../leadership/node-leadership.js';
import type { WaitLimits } from '../node/start-gate.js';
import type { Backend, OpenBackend } from '../node/backend.js';

/** An application whose port is taken has so long to try again, in milliseconds. */
const LISTEN_AGAIN_MS = 1_000;

@Injectable()
export class ClusterRuntime implements OnApplicationShutdown {
  private joining: Promise<OpenBackend> | undefined;
  private phase: 'created' | 'init' | 'bootstrap' = 'created';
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
    @Inject(OWN_EVENTS) private readonly events: EventDispatcher,
    @Inject(OWN_LEADERSHIP) private readonly leadership: NodeLeadership,
    @Inject(ModulesContainer) modules: ModulesContainer,
    @Inject(StoreAccess) store: StoreAccess,
  ) {
    node.gate.define('hooks', () => this.phase !== 'created');
    store.registerJoin((wait) => this.joinFor(wait));
    node.register('held events', { closing: () => events.abandonHold() });
    watchFailures(modules, {
      failed: (phase) => this.leaveAfterFailure(phase),
      listens: () => {
        this.cancelGivingUp?.();
        if (node.hasFailed) throw leftAfterFailure();
      },
      couldNotListen: (isServing) => {
        this.cancelGivingUp?.();
        const giveUp = (): void => void (isServing?.() || this.leaveAfterFailure('start'));
        this.cancelGivingUp = runtimeOf(options).background(LISTEN_AGAIN_MS, giveUp);
      },
    });
  }

  /** Nest begins to call `onModuleInit`. */
  noteInit(): void {
    if (this.phase === 'created') this.phase = 'init';
    this.events.holdNewListeners();
    this.node.gate.review();
  }

  async bootstrap(): Promise<void> {
    const { node, options } = this;
    if (node.hasFailed) throw leftAfterFailure();
    // `init()` of a microservice calls the hook twice.
    if (this.phase === 'bootstrap' && node.running !== undefined) return;
    this.application.explore();
    this.phase = 'bootstrap';
    this.events.endHold();
    try {
      const hasJoinedEarly = this.joining !== undefined;
      const { orRefusal, running } = await (this.joining ??= this.join());
      // The handlers were not known then.
      if (hasJoinedEarly) await node.check(running);
      node.shutdown.check();
      await orRefusal(
        options.role === 'client'
          ? this.shortProcess.awaitCluster()
          : awaitQuorum(this.cluster, options.waitForQuorum, node),
      );
      node.shutdown.check();
    } catch (error) {
      if (node.shutdown.hasBegun) return node.shutdown.cutShort();
      await this.close();
      throw error;
    }
  }

  /** The bootstrap hooks have ended. They may have blocked the event loop for longer than the lease for which the start has waited. */
  async open(): Promise<void> {
    this.node.open();
    if (this.options.waitForQuorum === 'leader') await this.leadership.awaitElection();
  }

  /** N17: joins if the bootstrap hooks have not begun, waits for the store, and calls `work` with the milliseconds that are left. */
  async runEarly<Result>(
    limits: WaitLimits & { readonly ms: number },
    work: (leftMs: number) => Promise<Result>,
  ): Promise<Result> {
    const { node, options } = this;
    const runtime = runtimeOf(options);
    if (node.hasFailed) throw leftAfterFailure();
    const isEarly = this.phase !== 'bootstrap';
    const deadline = runtime.mono() + limits.ms;
    const awaitStore = async (): Promise<void> => {
      const hasStore = await node.gate.until('store', limits);
      limits.signal?.throwIfAborted();
      if (isEarly) node.shutdown.check();
      if (!hasStore)
        throw notReady(
          `after ${limits.ms} ms`,
          node.running?.store.copyFailure ?? 'start the other nodes at the same time',
        );
    };
    try {
      const { orRefusal } = await this.joinEarly();
      await orRefusal(awaitStore());
      return await work(Math.max(0, Math.floor(deadline - runtime.mono())));
    } catch (error) {
      if (isEarly && node.shutdown.hasBegun) return node.shutdown.cutShort();
      if (this.phase === 'created') await this.leaveAfterFailure('start');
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
    if (phase === 'start' && (this.joining === undefined || node.shutdown.hasBegun || this.closing)) return;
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

  private async joinFor(wait: Promise<unknown>): Promise<void> {
    if (this.phase !== 'init' || this.node.shutdown.hasBegun) return;
    const { orRefusal } = await this.joinEarly();
    await orRefusal(wait.then(() => undefined));
  }

  private joinEarly(): Promise<OpenBackend> {
    if (this.phase !== 'bootstrap') this.events.beginHold();
    if (this.phase === 'init') this.events.holdNewListeners();
    return (this.joining ??= inCleanContext(() => this.join()));
  }

  private async join(): Promise<OpenBackend> {
    const { node, reporter } = this;
    const { shutdown } = node;
    shutdown.check();
    const backend = await this.backend.open(this.application);
    const checking = node.check(backend.running);
    if (checking) await checking;
    shutdown.check();
    const entered = node.start(backend.running, backend.self);
    backend.join();
    reporter.reviewState();
    await shutdown.orStop(entered);
    return backend;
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
    await this.joining?.catch(() => undefined);
    await node.close(() => this.backend.close());
  }
}

function leftAfterFailure(): ClusterError {
  return new ClusterError(
    'CLUSTER_STOPPED',
    'the start of this application has failed, so its node has left the cluster; create a new application',
  );
}
