/**
 * Discovers the other nodes while this node is a member (D2), and warns if there are none, or if their clock or
 * application differs (N7). Discovery starts again when the address of this host changes (T4).
 */
import { Inject, Injectable } from '@nestjs/common';
import { isUp, type Address, type NodeInfo } from '@nest-cluster/protocol';
import { parseContactPoint } from '../../support/contact-point.js';
import { AddressWatch } from '../../node/warnings/address-watch.js';
import { attempt } from '../../node/attempt.js';
import { ClockWatch } from '../../coordination/clock-watch.js';
import { isAddressGuessed } from '../plane-config.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { StoreLifecycle } from '../store-lifecycle.js';
import { OWN_DISCOVERY, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { NODE_RUNTIME, type Cancel, type Runtime } from '../../support/runtime.js';
import type { DiscoveryLoop } from './cluster-discovery.js';
import { warnOfIsolation } from './isolation-warning.js';
import { NoPeersWarning } from './no-peers-warning.js';
import { OtherApplications } from './other-applications.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { MeshNode, type RunningMesh } from '../mesh-node.js';
import { FoundingGate } from '../founding-gate.js';

@Injectable()
export class DiscoveryLifecycle {
  private readonly logger = new TextLogger('Cluster');
  private readonly noPeersWarning: NoPeersWarning;
  private others: OtherApplications | undefined;
  /** Undefined if the address is configured. */
  private addresses: AddressWatch | undefined;
  /** Number of live members while a majority is lost; 0 otherwise. */
  private survivors = 0;
  private cancelIsolationWarning: Cancel | undefined;
  /** Number of entries with another secret that discovery had met at its last answer. */
  private sealedEntries = 0;

  constructor(
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(OWN_DISCOVERY) private readonly discovery: DiscoveryLoop,
    @Inject(StoreLifecycle) private readonly store: StoreLifecycle,
    @Inject(ClockWatch) private readonly clocks: ClockWatch,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(MeshNode) private readonly node: MeshNode,
    @Inject(FoundingGate) private readonly gate: FoundingGate,
    @Inject(RUNTIME) private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.noPeersWarning = new NoPeersWarning(warnings, runtime);
    node.register('discovery', {
      bound: (running) => {
        this.watch(running);
        this.cancelIsolationWarning = warnOfIsolation(options, running, warnings, runtime);
      },
      enter: (self, running) => this.start(self, running),
      event: (event) => {
        if (event.type === 'nodeUp' && event.node.incarnation !== node.running?.plane.view().self.incarnation)
          this.others?.met(event.node.name);
      },
      viewed: () => this.countSurvivors(),
      closing: () => {
        this.noPeersWarning.stop();
        this.cancelIsolationWarning?.();
      },
      // A node that still holds locks must be found, or a new one could found a cluster beside it (V10).
      stop: () => this.stop(),
    });
  }

  private countSurvivors(): void {
    const view = this.node.running?.plane.view();
    const survivors = view?.voting?.missing.length ? view.members.filter(isUp).length : 0;
    if (survivors > this.survivors) this.discovery.hurry();
    this.survivors = survivors;
  }

  private watch({ plane, facts, keepsName }: RunningMesh): void {
    const { options, warnings, discovery } = this;
    this.others = new OtherApplications(
      warnings,
      options.cluster,
      keepsName ? undefined : plane.view().self.name,
    );
    if (isAddressGuessed(options, facts))
      this.addresses = new AddressWatch(
        plane,
        () => discovery.contactPoints,
        (address) => this.moved(address),
        this.runtime,
      );
  }

  private start(self: NodeInfo, { plane, strategy }: RunningMesh): void {
    this.clocks.start(plane);
    this.addresses?.start();
    this.discover(self);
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
  private stop(): Promise<void> {
    this.clocks.stop();
    this.addresses?.stop();
    return this.discovery.stop();
  }

  /** Restarts the strategy, which may have announced the old address. */
  private moved(address: Address): void {
    this.logger.log(`the address of this host has changed; this node now advertises ${address}`);
    void attempt('discover from its new address', async () => {
      await this.discovery.stop();
      if (this.node.state === 'member') this.discover({ ...this.node.started().plane.view().self, address });
    });
  }

  private reportSealedEntries(): void {
    const count = this.discovery.strategies[0]?.rejected.unknownKey ?? 0;
    this.gate.noteSealedEntries(count > this.sealedEntries);
    this.sealedEntries = count;
  }

  private discover(self: NodeInfo): void {
    const { strategy, plane, facts } = this.node.started();
    const { options } = this;
    const { name, incarnation } = self;
    const { host, port: ownPort } = parseContactPoint(self.address) ?? { host: options.bind, port: 0 };
    // A strategy that finds only hosts takes this node's port for that of all nodes.
    const port = facts.carriesPort ? ownPort : (facts.membersPort ?? ownPort);
    const { cluster, security } = options;
    const secrets = security.kind === 'psk' ? security.secrets : [];
    const loopbackOnly = ['user', 'host'].includes(options.admission.type);
    const isLinked = (address: Address): boolean =>
      plane.view().members.some(({ node, seen }) => seen && node.address === address);
    this.discovery.start({
      strategy,
      context: { cluster, secrets, loopbackOnly, self: { name, incarnation, host, port } },
      intervalMs: options.discoveryIntervalMs,
      timeoutMs: options.discoveryTimeoutMs,
      found: (contacts, isAnswer) => {
        if (isAnswer && facts.listsAll && !options.singleHost) this.reportSealedEntries();
        if (isAnswer) plane.contacts(contacts, true);
        else if (!contacts.every(isLinked)) plane.contacts(contacts, false, true);
        this.store.discoveryAnswered();
      },
      isComplete: () => plane.view().state === 'green' && plane.view().voting?.awaited === undefined,
    });
  }
}
