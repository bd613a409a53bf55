/**
 * Membership of this node: joins with store, discovery and leadership, leaves, and rejoins as a new
 * incarnation (T1, D4, L6).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { NodeEvent, NodeInfo } from '@nest-cluster/protocol';
import type { ControlPlane } from '../../ports/control-plane.js';
import type { LeadershipProvider } from '../../ports/leadership-provider.js';
import { attempt } from './attempt.js';
import { DiscoveryLifecycle } from '../discovery/discovery-lifecycle.js';
import type { LoadedStrategy } from '../discovery/strategy-facts.js';
import { LeadershipLifecycle } from '../leadership/leadership-lifecycle.js';
import { otherName } from '../options/node-address.js';
import type { Shutdown } from './shutdown.js';
import { StoreLifecycle } from '../store/store-lifecycle.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import { RUNTIME } from '../tokens.js';
import { TextLogger } from '../text-logger.js';
import { stackOf } from '../../ports/unknown-value.js';

export interface NodeParts {
  readonly plane: ControlPlane;
  readonly shutdown: Shutdown;
  /** The name comes from an option or the strategy, so this node does not take another one. */
  readonly keepsName: boolean;
}

@Injectable()
export class NodeLifecycle {
  private readonly logger = new TextLogger('Cluster');
  private parts: NodeParts | undefined;
  private hasEntered = false;

  constructor(
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(DiscoveryLifecycle) private readonly discovery: DiscoveryLifecycle,
    @Inject(LeadershipLifecycle) private readonly leadership: LeadershipLifecycle,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  get isMember(): boolean {
    return this.hasEntered;
  }

  /** Called when the control plane listens. */
  attach(parts: NodeParts, strategy: LoadedStrategy, provider: LeadershipProvider): void {
    this.parts = parts;
    this.discovery.attach(parts.plane, strategy);
    this.leadership.attach(parts.plane, provider);
  }

  event(event: NodeEvent): void {
    if (this.parts === undefined) return;
    const { plane, keepsName } = this.parts;
    if (event.type === 'nameTaken' && !keepsName) void this.rename(event.holder.name);
    if (event.type === 'nodeUp' && event.node.incarnation !== plane.view().self.incarnation)
      this.discovery.met(event.node.name);
  }

  /** Starts store, discovery and leadership for this incarnation. */
  async enter(self: NodeInfo): Promise<void> {
    if (this.parts === undefined) return;
    this.parts.shutdown.check();
    this.hasEntered = true;
    this.store.start(self, this.leadership.leader);
    this.discovery.start(self);
    await this.leadership.start(self);
  }

  /** D4: discovery stops first, so other nodes do not find this one while it leaves. */
  async stopServices(): Promise<void> {
    this.hasEntered = false;
    await this.discovery.stop();
    await this.leadership.stop();
  }

  async leave(): Promise<void> {
    if (!this.hasEntered) return;
    await this.handOver();
    await this.stopServices();
    await this.store.prepareToLeave();
    await this.parts?.plane.leave();
    this.store.stop('this node left the cluster');
    this.logger.log('this node left the cluster');
  }

  /** Ends the work of this node as a leader, and waits for the next one (L6). */
  handOver(): Promise<void> {
    return this.leadership.handOver();
  }

  async rejoin(): Promise<void> {
    if (this.hasEntered || this.parts === undefined) return;
    const { plane, shutdown } = this.parts;
    shutdown.check();
    await this.enter(await plane.rejoin());
    this.logger.log('this node is back in the cluster');
  }

  /** Joins again under another name (T1). Containers may share a host name, and each has process id 1. */
  private async rename(taken: string): Promise<void> {
    const { parts } = this;
    if (parts === undefined || !this.hasEntered) return;
    const name = otherName(taken, this.runtime.random);
    this.logger.log(`another process is called ${taken}; this node joins as ${name}`);
    await this.stopServices();
    await attempt('join under another name', async () => {
      await parts.plane.leave();
      await this.enter(await parts.plane.rejoin(name));
    });
  }

  /** The control plane failed and was replaced. */
  async restarted(_self: NodeInfo, cause: Error): Promise<void> {
    this.logger.error(
      `the control plane failed and was replaced; this node rejoins: ${cause.message}`,
      stackOf(cause),
    );
    if (!this.hasEntered) return;
    await this.stopServices();
    const { parts } = this;
    if (parts === undefined || parts.shutdown.hasBegun) return;
    // The plane may have been replaced again in the meantime.
    await attempt('rejoin', () => this.enter(parts.plane.view().self));
  }

  /** Settles everything that waits (N6). */
  rejectWaiting(): void {
    this.discovery.stopWarning();
    this.store.rejectWaiting();
  }
}
