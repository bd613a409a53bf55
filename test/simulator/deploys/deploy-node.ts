/** Store and registers of one simulated process, connected with its lease as in an application. */
import {
  DiscoveryWait,
  RegisterDriver,
  ReplicaDriver,
  type RegisterNews,
  type ReplicaNews,
} from '@nest-cluster/core/internal';
import {
  isUp,
  REGISTER_DEFAULTS,
  STORE_DEFAULTS,
  type Eagerness,
  type Incarnation,
  type Loss,
  type NodeEvent,
  type NodeName,
  type RegisterMachine,
  type RegisterOperation,
  type RegisterOutcome,
  type RegisterStatus,
  type StoreMachine,
} from '@nest-cluster/protocol';
import { DataLinks, HOP_MS } from '../data-links.js';
import { leave } from '../faults.js';
import type { Network } from '../network.js';
import type { Process } from '../process.js';
import type { FullImplementation } from '../product.js';
import type { VirtualDisk } from '../virtual-disk.js';
import type { World } from '../world.js';
import { votingOf, type Deployment } from './deployment.js';
import { EngineLease, type Engine } from './engine-lease.js';
import type { Availability } from './availability.js';

const TIMEOUT_MS = 5_000;

export interface DeployContext {
  readonly world: World;
  readonly network: Network;
  readonly implementation: FullImplementation;
  readonly deployment: Deployment;
  readonly engine: Engine;
  readonly availability: Availability;
  joined(node: DeployNode): void;
  lost(loss: Loss): void;
}

export class DeployNode {
  status: RegisterStatus = { isReady: false, isStalled: false, isNeeded: false };
  hasStore = false;
  /** Its shutdown has begun. */
  isStopping = false;
  /** Its disk is of another cluster, or it may copy such a disk. */
  isForeign = false;
  /** Its next change of the list meets a second survey, as after a late lease or the state of another branch. */
  surveysAgain = false;
  /** The number of groups in its roster when it became ready. With two, it does not yet make up for the loss of a former voter. */
  groupsWhenReady = 0;
  eagerness: Eagerness = 'normal';
  readonly machine: RegisterMachine;
  readonly store: StoreMachine;
  readonly lease: EngineLease | undefined;
  readonly discoveryWait: DiscoveryWait;
  readonly links: DataLinks;
  private readonly registers: RegisterDriver;
  private readonly replica: ReplicaDriver;
  private readonly calls = new Map<number, (outcome: RegisterOutcome) => void>();
  private readonly writes = new Map<number, (isAcknowledged: boolean) => void>();
  private readonly events: NodeEvent[] = [];
  private isHandedOver = false;
  private stoppingSince = Infinity;
  private lastId = 0;
  private lastView: readonly unknown[] = [];

  constructor(
    readonly process: Process,
    private readonly context: DeployContext,
    readonly disk: VirtualDisk | undefined,
  ) {
    const { world, network, implementation, deployment, engine } = context;
    const {
      info: self,
      main: { thread: runtime },
    } = process;
    const failed = (error: Error): void => world.violate('throws', error.stack ?? error.message);
    this.links = new DataLinks(process, network, (rule, what) => world.violate(rule, what));
    const { links } = this.links;
    const options = STORE_DEFAULTS;
    const { voters } = deployment;
    const handle = disk?.open(runtime);
    this.store = implementation.store.createReplica({
      self,
      options,
      random: runtime.random,
      isCounted: deployment.size !== undefined,
      ...(voters && { voters }),
      awaitsHolders: disk !== undefined && voters === undefined,
    });
    this.replica = new ReplicaDriver(
      {
        self,
        machine: this.store,
        links,
        options,
        voters: voters && new Set(voters),
        disk: handle,
        runtime,
        callRegister: () => failed(new Error('deploys make no choices for partitions')),
      },
      { carryOut: (news) => this.ofStore(news), failed },
    );
    this.discoveryWait = new DiscoveryWait(
      () => process.view(),
      this.replica,
      runtime,
      implementation.store.isDiscoveryComplete,
    );
    this.machine = implementation.registers.createRegisters({
      self,
      options: REGISTER_DEFAULTS,
      ...(voters ? { voters } : { list: votingOf(deployment).list }),
      leads: (token) => this.leads(token),
    });
    this.registers = new RegisterDriver(
      this.machine,
      links,
      { carryOut: (news) => this.ofRegisters(news), failed },
      runtime,
    );
    if (handle) this.registers.load(handle);
    if (deployment.hasEngine)
      this.lease = new EngineLease(
        world,
        process,
        engine,
        (effect) => {
          if (effect.type === 'acquired') this.onLeaseAcquired();
          if (effect.type === 'listed') this.registers.feed(effect);
          if (effect.type === 'leader')
            this.leaderKnown(effect.leader?.incarnation as Incarnation | undefined, effect.leader?.token);
        },
        // A deploy stops the oldest nodes, which rank before those that stay.
        () => Number(context.availability.staying.includes(this)),
        implementation.LeaseMachine,
      );
    process.stepped = (): void => this.sendUpdate();
    this.links.start();
    this.replica.start();
    this.discoveryWait.start(Infinity);
  }

  get name(): string {
    return this.process.info.name;
  }

  get ended(): boolean {
    return this.process.ended;
  }

  get isResponsive(): boolean {
    const { thread } = this.process.main;
    return !this.ended && !thread.halted && thread.isIdle && !this.isStopping;
  }

  /** What a readiness probe gets. */
  get isReady(): boolean {
    const { state, abstainingVoters, self } = this.process.view();
    return (
      this.hasStore && this.status.isReady && state !== 'red' && !abstainingVoters.includes(self.incarnation)
    );
  }

  leads(token?: number): boolean {
    const { lease, process } = this;
    return lease
      ? lease.leads(token)
      : process.isLeader() && (token ?? process.lease.token) === process.lease.token;
  }

  call(operation: RegisterOperation, settle: (outcome: RegisterOutcome) => void): void {
    const id = ++this.lastId;
    const reportFailure = this.context.availability.watchCall(this);
    this.calls.set(id, (outcome) => {
      if (outcome.type === 'refused' || outcome.type === 'unknown')
        reportFailure(`${operation.type} of ${operation.key} is ${outcome.type}`);
      settle(outcome);
    });
    this.registers.feed({
      type: 'call',
      id,
      operation,
      timeoutMs: TIMEOUT_MS + (operation.type === 'write' ? operation.waitMs : 0),
    });
  }

  /** Writes a plain entry. Without a text, it deletes the entry. */
  write(key: string, text: string | undefined, acknowledged: () => void): void {
    const id = this.addStoreCall(`the plain write of ${key}`, acknowledged);
    if (text === undefined) return this.replica.feed({ type: 'delete', id, key, ack: 'quorum' });
    const value = this.context.implementation.store.valueOf(text);
    this.replica.feed({ type: 'write', id, key, value, ttlMs: 0, ack: 'quorum' });
  }

  readText(key: string): string | undefined {
    const entry = this.store.lookup(key);
    return entry && this.context.implementation.store.textOf(entry.value);
  }

  catchUp(caughtUp: () => void): void {
    this.replica.feed({ type: 'catchUp', id: this.addStoreCall('catching up', caughtUp) });
  }

  setEagerness(eagerness: Exclude<Eagerness, 'normal'>): void {
    this.eagerness = eagerness;
    this.stoppingSince = Math.min(this.stoppingSince, this.context.world.scheduler.now);
    if (this.lease) this.lease.feed({ type: 'eagerness', eagerness });
    else this.process.handle({ type: 'eagerness', eagerness });
  }

  giveUpSeat(): void {
    this.registers.feed({ type: 'seat', wish: 'never' });
  }

  /** Returns true when the linked peers have the plain entries of this node. */
  handOver(): boolean {
    this.replica.feed({ type: 'handOver' });
    return this.isHandedOver;
  }

  recover(ended: readonly NodeName[]): void {
    this.process.main.run(() => this.registers.feed({ type: 'waive', names: ended }));
    this.process.handle({ type: 'recover', ended });
  }

  stepDown(): void {
    if (this.lease) this.lease.feed({ type: 'stepDown' });
    else this.process.handle({ type: 'stepDown' });
  }

  event(event: NodeEvent): void {
    this.events.push(event);
    if (event.type === 'leadershipAcquired') this.onLeaseAcquired();
  }

  end(): void {
    this.disk?.crash();
    this.lease?.end();
    this.discoveryWait.stop();
    this.registers.end();
    this.replica.end();
    this.links.end();
  }

  private addStoreCall(what: string, succeeded: () => void): number {
    const id = ++this.lastId;
    const reportFailure = this.context.availability.watchCall(this);
    this.writes.set(id, (isAcknowledged) => (isAcknowledged ? succeeded() : reportFailure(what)));
    return id;
  }

  private onLeaseAcquired(): void {
    const { world, availability } = this.context;
    this.note('has the lease');
    availability.checkNewLeader(this, world.scheduler.now - this.stoppingSince);
    if (this.eagerness === 'never') world.scheduler.in(HOP_MS, () => this.stepDown());
  }

  /** The main thread gets the view, and then the events that led to it. */
  private sendUpdate(): void {
    const { quorum, expected, members, voting } = this.process.view();
    const view = [
      quorum,
      expected,
      members,
      voting?.list,
      voting?.kept,
      voting?.recoveries,
      voting?.tokenMax,
      this.disk && voting?.missing.length,
      !voting?.awaited,
      voting?.mayBeCutOff,
    ];
    if (this.events.length === 0 && view.every((part, at) => part === this.lastView[at])) return;
    this.lastView = view;
    const events = this.events.splice(0);
    const update = (): void => {
      this.replica.counted(
        quorum,
        expected,
        members.filter(isUp).map(({ node }) => node),
        voting,
      );
      this.registers.counted(quorum, expected, voting);
      for (const event of events) {
        this.replica.event(event);
        this.links.event(event);
        if (event.type === 'leaderChanged')
          this.leaderKnown(event.leader?.node.incarnation, event.leader?.token);
      }
    };
    this.context.world.scheduler.in(HOP_MS, () => this.process.main.run(update));
  }

  private leaderKnown(leader: Incarnation | undefined, token = 0): void {
    this.registers.leads(leader, token);
  }

  private ofStore(news: ReplicaNews): void {
    if (news.type === 'acked' || news.type === 'failed') {
      this.writes.get(news.id)?.(news.type === 'acked');
      this.writes.delete(news.id);
    }
    if (news.type === 'prepared') this.registers.feed(news);
    if (news.type === 'handedOver') this.isHandedOver = true;
    if (news.type === 'otherCluster' && news.outcome !== 'peerRefused') this.refused();
    if (news.type !== 'ready') return;
    this.note('has the store');
    this.hasStore = true;
    this.registers.feed({ type: 'seat', wish: 'now' });
  }

  private onReady(): void {
    const roster = this.machine.registers.get('roster:');
    const text = roster ? this.context.implementation.registers.textOf(roster.value) : '[]';
    this.groupsWhenReady = (JSON.parse(decodeURIComponent(text)) as unknown[]).length;
    this.context.joined(this);
  }

  private refused(): void {
    const { world } = this.context;
    if (!this.isForeign) world.violate('R4', `${this.name} is refused by its own cluster`);
    this.isStopping = true;
    this.registers.end();
    this.replica.end();
    this.links.end();
    leave(world, this.process);
  }

  private ofRegisters(news: RegisterNews): void {
    const { world } = this.context;
    switch (news.type) {
      case 'answered':
        this.calls.get(news.id)?.(news.outcome);
        return void this.calls.delete(news.id);
      case 'keepList':
        this.note(`lists ${news.list.voters.map(({ name }) => name).join(' ')}`);
        if (this.surveysAgain) this.leaderKnown(this.process.info.incarnation, news.token);
        this.surveysAgain = false;
        return this.lease
          ? this.lease.feed(news)
          : world.scheduler.in(HOP_MS, () => this.process.handle(news));
      case 'evidence':
      case 'holders':
      case 'prepare':
        return this.replica.feed(news);
      case 'disks':
        this.note(JSON.stringify(news.standing));
        return world.scheduler.in(HOP_MS, () => this.process.handle(news));
      case 'useList':
        return world.scheduler.in(HOP_MS, () => this.process.handle(news));
      case 'stepDown':
        return this.stepDown();
      case 'lost':
        this.note(`reports ${news.loss.cause} with ${news.loss.conflicts.length} conflicts`);
        return this.context.lost(news.loss);
      case 'status':
        this.note(JSON.stringify(news.status));
        if (news.status.isReady && !this.status.isReady) this.onReady();
        this.status = news.status;
        return;
      default:
    }
  }

  private note(what: string): void {
    const { trace, scheduler } = this.context.world;
    trace?.fault(scheduler.now, `${this.name} ${what}`);
  }
}
