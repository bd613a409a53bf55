/**
 * Discovers the other nodes while this node is a member (D2), and warns if there are none, or if their clock or
 * application differs (N7). Discovery starts again when the address of this host changes (T4).
 */
import { Inject, Injectable } from '@nestjs/common';
import type { Address, NodeInfo } from '@nest-cluster/protocol';
import type { ClusterStrategy } from '../../ports/cluster-strategy.js';
import { parseContactPoint } from '../../ports/contact-point.js';
import type { ControlPlane } from '../../ports/control-plane.js';
import { AddressWatch } from '../warnings/address-watch.js';
import { announce } from '../lifecycle/announcement.js';
import { attempt } from '../lifecycle/attempt.js';
import { ClockWatch } from '../warnings/clock-watch.js';
import { isAddressGuessed, isNameChosen } from '../options/plane-config.js';
import type { ResolvedOptions } from '../options/resolve-options.js';
import { StoreLifecycle } from '../store/store-lifecycle.js';
import { OWN_DISCOVERY, RESOLVED_OPTIONS, RUNTIME } from '../tokens.js';
import { ClusterWarnings } from '../warnings/warnings.js';
import { NODE_RUNTIME, type Runtime } from '../../ports/runtime.js';
import type { ClusterDiscovery } from './cluster-discovery.js';
import { NoPeersWarning } from './no-peers-warning.js';
import { OtherApplications } from './other-applications.js';
import type { LoadedStrategy } from './strategy-facts.js';
import { TextLogger } from '../text-logger.js';

interface Attached {
  readonly plane: ControlPlane;
  readonly strategy: ClusterStrategy;
  readonly others: OtherApplications;
  /** Undefined if the address is configured. */
  readonly addresses: AddressWatch | undefined;
}

@Injectable()
export class DiscoveryLifecycle {
  private readonly logger = new TextLogger('Cluster');
  private readonly noPeersWarning: NoPeersWarning;
  private attached: Attached | undefined;
  private isRunning = false;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(OWN_DISCOVERY) private readonly discovery: ClusterDiscovery,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(ClockWatch) private readonly clocks: ClockWatch,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.noPeersWarning = new NoPeersWarning(warnings, runtime);
  }

  /** Called when the control plane listens. */
  attach(plane: ControlPlane, { strategy, facts }: LoadedStrategy): void {
    const { options, warnings, discovery } = this;
    const { self } = plane.view();
    announce(this.logger, warnings, options, self, strategy.name);
    const ownName = isNameChosen(options, facts) ? undefined : self.name;
    this.attached = {
      plane,
      strategy,
      others: new OtherApplications(warnings, options.cluster, ownName),
      addresses: isAddressGuessed(options, facts)
        ? new AddressWatch(
            plane,
            () => discovery.contactPoints,
            (address) => this.moved(address),
            this.runtime,
          )
        : undefined,
    };
  }

  /** Another node is up. */
  met(name: string): void {
    this.attached?.others.met(name);
  }

  /** Starts for this incarnation. */
  start(self: NodeInfo): void {
    if (this.attached === undefined) return;
    const { plane, strategy, addresses } = this.attached;
    this.isRunning = true;
    this.clocks.start(plane);
    addresses?.start();
    this.discover(this.attached, self);
    this.noPeersWarning.watch({
      address: self.address,
      strategy: strategy.name,
      size: this.options.size,
      hasPeers: () => plane.view().members.some(({ node }) => node.name !== self.name),
      found: () => this.discovery.contactPoints,
      counters: () => plane.counters(),
    });
  }

  /** Other nodes do not find this one any more (D4). */
  async stop(): Promise<void> {
    this.isRunning = false;
    this.store.stopDiscoveryWait();
    this.clocks.stop();
    this.attached?.addresses?.stop();
    await attempt('stop discovery', () => this.discovery.stop());
  }

  /** The application closes. */
  stopWarning(): void {
    this.noPeersWarning.stop();
  }

  /** Restarts the strategy, which may have announced the old address. */
  private moved(address: Address): void {
    this.logger.log(`the address of this host has changed; this node now advertises ${address}`);
    void attempt('discover from its new address', async () => {
      await this.discovery.stop();
      const { attached } = this;
      if (attached !== undefined && this.isRunning)
        this.discover(attached, { ...attached.plane.view().self, address });
    });
  }

  private discover({ strategy, plane }: Attached, self: NodeInfo): void {
    const { options } = this;
    const { name, incarnation } = self;
    const { host, port } = parseContactPoint(self.address) ?? { host: options.bind, port: 0 };
    const { cluster, security } = options;
    const secrets = security.kind === 'psk' ? security.secrets : [];
    const loopbackOnly = ['user', 'host'].includes(options.admission.type);
    this.discovery.start({
      strategy,
      context: { cluster, secrets, loopbackOnly, self: { name, incarnation, host, port } },
      intervalMs: options.discoveryIntervalMs,
      timeoutMs: options.discoveryTimeoutMs,
      found: (contacts, isAnswer) => {
        plane.contacts(contacts, isAnswer);
        this.store.discoveryAnswered();
      },
      isComplete: () => plane.view().state === 'green' && plane.view().voting?.awaited === undefined,
    });
  }
}
