/** The parts of the data plane that belong to one incarnation of this node (T1): links, replica, messages. */
import {
  createReplica,
  type NodeEvent,
  type NodeInfo,
  type Proposal,
  type RecoveryMode,
  type StoreMachine,
} from '@nest-cluster/protocol';
import type { Transport } from '../../backend/transport.js';
import { MessageBus } from '../../channels/bus/message-bus.js';
import { runtimeOf } from '../../support/runtime.js';
import type { DataPlaneConfig } from './config.js';
import { Links, type LinksOwner } from '../../channels/links.js';
import type { MachineDriverOwner } from '../../support/machine-driver.js';
import { ReplicaDriver, type ReplicaNews } from './replica-driver.js';
import { machineResolver } from './resolving.js';
import { drawRandom } from '../../node/incarnation-draws.js';

export interface IncarnationContext {
  readonly self: NodeInfo;
  readonly transport: Transport;
  /** The last recovery mode that all nodes agreed on. */
  readonly recovery: RecoveryMode;
  /** Whether the application listens to changes of the store. */
  readonly isObserved: (key: string) => boolean;
  readonly plainTime: (key: string) => number | undefined;
}

export class DataPlaneIncarnation {
  readonly machine: StoreMachine;
  readonly replica: ReplicaDriver;
  readonly messages: MessageBus;
  private readonly links: Links;
  private isOver = false;

  constructor(
    private readonly config: DataPlaneConfig,
    private readonly context: IncarnationContext,
    private readonly owner: MachineDriverOwner<ReplicaNews> & LinksOwner,
  ) {
    const { self, transport, recovery, isObserved } = context;
    const { options, resolve, voters, isCounted, time } = config;
    const runtime = runtimeOf(config);
    this.machine = createReplica({
      self,
      ...(voters && { voters }),
      isCounted,
      awaitsHolders: config.disk !== undefined && config.list !== undefined,
      options: { ...options, recovery },
      random: drawRandom(runtime),
      isObserved,
      ...(time && { knowsTime: () => time.isKnown }),
      ...(resolve && { resolver: machineResolver(resolve, options.valueBytesMax) }),
    });
    const { machine } = this;
    const { writes } = config.bus;
    writes.setCounter('plain', {
      own: () => machine.counterOf(self.incarnation),
      reached: (from) => machine.counterOf(from),
    });
    this.links = new Links(transport, owner, runtime, () => writes.review?.());
    this.replica = new ReplicaDriver(
      {
        self,
        machine: this.machine,
        links: this.links,
        options,
        voters: voters && new Set(voters),
        disk: config.disk,
        runtime: time?.runtime ?? runtime,
        callRegister: (operation, timeoutMs, settle) =>
          void config.registers.call(operation, timeoutMs).then(settle, () => settle({ type: 'unknown' })),
      },
      owner,
    );
    this.messages = new MessageBus({ self, links: this.links, ...config.bus, runtime });
  }

  start(): void {
    const { self, plainTime } = this.context;
    const failed = (error: Error): void => this.owner.failed(error);
    const prepareStore = (proposal: Proposal): void => this.replica.feed({ type: 'prepare', proposal });
    const { leads, voters, list, disk, time } = this.config;
    const runtime = runtimeOf(this.config);
    for (const machine of this.config.machines)
      machine.start({
        self,
        links: this.links,
        voters,
        list,
        disk,
        leads,
        plainTime,
        plainCount: (node) => this.machine.counterOf(node),
        runtime,
        time,
        prepareStore,
        awaitHolders: (holders) => this.replica.feed(holders),
        isClient: this.config.isClient,
        isUncounted: !this.config.isCounted,
        failed,
      });
    this.links.start(self);
    this.replica.start();
  }

  /** Forwards the events of the control plane to every part, in order. */
  event(event: NodeEvent): void {
    this.replica.event(event);
    this.links.event(event);
    this.messages.event(event);
    for (const machine of this.config.machines) machine.event?.(event);
  }

  /** Calls back when the time is known, and the entries that had expired by then are gone (S16). */
  awaitTime(done: () => void): void {
    const {
      machine,
      config: { time },
    } = this;
    if (time === undefined || time.isKnown) return done();
    const expire = (upTo: number): void => {
      if (machine.nextExpiry < Infinity) this.replica.feed({ type: 'tick' });
      if (machine.nextExpiry > upTo) done();
      else if (!this.isOver) time.runtime.background(1, () => expire(upTo));
    };
    time.whenKnown(() => expire(time.runtime.wall()), machine.status().replicas.all === 0);
  }

  /** Bytes of messages and writes that have not left this node yet. */
  get backlog(): number {
    return this.links.backlog;
  }

  /** Returns the peers whose links it closes. */
  stop(reason: string): readonly NodeInfo[] {
    this.isOver = true;
    this.replica.end();
    this.messages.end(reason);
    for (const machine of this.config.machines) machine.stop(reason);
    return this.links.end();
  }
}
