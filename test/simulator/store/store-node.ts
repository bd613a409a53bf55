/**
 * The data plane of one simulated process. It runs the production driver on the virtual main thread, with its own links, and gets
 * the events of its own control plane.
 */
import { ReplicaDriver, DiscoveryWait, messageOf } from '@nest-cluster/core/internal';
import type { DiskDriver, DrivenReplica, ReplicaNews, StoreClock } from '@nest-cluster/core/internal';
import { createRegisters, REGISTER_DEFAULTS } from '@nest-cluster/protocol';
import type {
  Incarnation,
  ListOptions,
  NodeEvent,
  NodeInfo,
  StoreEffect,
  StoreInput,
  EntryView,
  StoreMachine,
  StoreOptions,
} from '@nest-cluster/protocol';
import type { Scheduler } from '../scheduler.js';
import type { Host } from '../host.js';
import type { Network } from '../network.js';
import type { Process } from '../process.js';
import type { Trace } from '../trace.js';
import { DataLinks, HOP_MS } from '../data-links.js';
import { RegisterNode } from '../registers/register-node.js';
import type { StoreImplementation } from './store-implementation.js';

/** Maximum delay of the first answer of discovery. */
const DISCOVERY_MS = 60;
const STALLED_TICKS = 2_000;

export interface StoreContext {
  readonly scheduler: Scheduler;
  readonly network: Network;
  /** The registers need links that lose no frames. */
  readonly registerNetwork: Network;
  /** Default: the wall clock of the host. */
  readonly time?: StoreClock | undefined;
  readonly trace?: Trace | undefined;
  readonly isDiscoveryComplete: StoreImplementation['isDiscoveryComplete'];
  readonly options: StoreOptions;
  readonly voters: ReadonlySet<string> | undefined;
  readonly list?: ListOptions | undefined;
  /** All events for the application, in order. */
  effect(node: StoreNode, news: ReplicaNews): void;
  violation(rule: string, what: string): void;
}

export class StoreNode {
  ended = false;
  /** Time of the `ready` event. */
  readyAt: number | undefined;
  /** Number of times that a `keep` dropped the side of this node. */
  drops = 0;
  /** Peers that were reported as connected, with the time of the event. */
  readonly connected = new Map<Incarnation, number>();
  /** With a disk, `ready` follows the decision by a sync. These peers were connected at the decision. */
  decidedAmong: ReadonlySet<Incarnation> | undefined;
  private readonly up = new Map<Incarnation, NodeInfo>();
  private readonly linked = new Map<Incarnation, NodeInfo>();
  readonly links: DataLinks;
  private readonly replica: ReplicaDriver;
  private readonly registers: RegisterNode;
  private readonly discoveryWait: DiscoveryWait;
  private ticksInVain = 0;
  private snapshot: Snapshot | undefined;

  constructor(
    readonly process: Process,
    readonly machine: StoreMachine,
    private readonly context: StoreContext,
    readonly disk?: DiskDriver,
  ) {
    const { options, voters } = context;
    const { info, main } = process;
    this.links = new DataLinks(process, context.network, (rule, what) => context.violation(rule, what));
    this.registers = new RegisterNode(process, {
      scheduler: context.scheduler,
      network: context.registerNetwork,
      createRegisters,
      options: REGISTER_DEFAULTS,
      voters: voters && [...voters],
      list: context.list,
      prepare: (proposal) => this.replica.feed({ type: 'prepare', proposal }),
      viewed: () => this.count(),
      answered: () => undefined,
      violation: (rule, what) => context.violation(rule, what),
    });
    this.replica = new ReplicaDriver(
      {
        self: info,
        machine: this.driven(),
        links: this.links.links,
        options,
        voters,
        runtime: context.time?.runtime ?? main.thread,
        disk,
        callRegister: (operation, _timeoutMs, settle) => this.registers.call(operation, settle),
      },
      {
        carryOut: (news) => this.carryOut(news),
        failed: (error) => context.violation('throws', error.stack ?? error.message),
      },
    );
    this.discoveryWait = new DiscoveryWait(
      () => process.view(),
      this.replica,
      main.thread,
      context.isDiscoveryComplete,
    );
  }

  get ready(): boolean {
    return this.readyAt !== undefined;
  }

  get host(): Host {
    return this.process.host;
  }

  get info(): NodeInfo {
    return this.process.info;
  }

  get name(): string {
    return this.info.name.split('@')[0] ?? this.info.name;
  }

  /** The time by which this node removes entries. */
  wall(): number {
    const { time } = this.context;
    return time === undefined ? this.host.wall() : time.isKnown ? time.runtime.wall() : 0;
  }

  /** Other nodes that are up or linked, according to the inputs of the replica. */
  present(): NodeInfo[] {
    return [...new Map([...this.up, ...this.linked]).values()];
  }

  /** Whether the main thread is blocked. */
  get halted(): boolean {
    return this.process.main.thread.halted;
  }

  /** Whether an application could call the store now. */
  get isResponsive(): boolean {
    return (
      this.wall() > 0 &&
      !this.ended &&
      !this.halted &&
      this.process.main.thread.isIdle &&
      !this.process.leaving
    );
  }

  /** Returns the same object until the next step of the replica. */
  read(): Snapshot {
    return (this.snapshot ??= { node: this, entries: [...this.machine.entries()] });
  }

  start(): void {
    this.links.start();
    this.registers.start();
    this.replica.start();
    this.count();
    this.discoveryWait.start(DISCOVERY_MS);
  }

  /** Passes an event of the control plane to the main thread, in order and with a short delay. The view is updated first. */
  event(event: NodeEvent): void {
    this.registers.event(event);
    this.context.scheduler.in(HOP_MS, () =>
      this.process.main.run(() => {
        this.count();
        this.discoveryWait.check();
        this.replica.event(event);
        this.links.event(event);
      }),
    );
  }

  /** Passes a call of the application to the replica. */
  feed(input: StoreInput): void {
    this.replica.feed(input);
  }

  end(): void {
    this.ended = true;
    this.discoveryWait.stop();
    this.replica.end();
    this.registers.end();
    this.links.end();
  }

  private count(): void {
    const { quorum, expected, members, voting } = this.process.view();
    const present = members.filter(({ status }) => status !== 'down' && status !== 'left');
    this.replica.counted(
      quorum,
      expected,
      present.map(({ node }) => node),
      this.context.list && voting,
    );
  }

  private carryOut(news: ReplicaNews): void {
    if (this.ended) return;
    if (news.type === 'connected') this.connected.set(news.node.incarnation, this.context.scheduler.now);
    if (news.type === 'disconnected') this.connected.delete(news.node.incarnation);
    if (news.type === 'ready') this.readyAt ??= this.context.scheduler.now;
    if (news.type === 'ready' && this.context.list) this.registers.feed({ type: 'seat', wish: 'now' });
    if (news.type === 'prepared') this.registers.feed(news);
    if (news.type === 'dropped' && news.isOwn) this.drops++;
    this.context.effect(this, news);
  }

  /** Wraps the state machine. Checks its invariants and its deadlines after every step (T3). */
  private driven(): DrivenReplica {
    const { machine } = this;
    return {
      step: (input, now) => {
        this.follow(input);
        this.snapshot = undefined;
        const effects = machine.step(input, now);
        this.look();
        if (this.disk && !this.ready && effects.some(isReadyClock))
          this.decidedAmong ??= new Set(this.connected.keys());
        const isDue = input.type === 'tick' && machine.nextDeadline() <= now.mono;
        this.ticksInVain = isDue ? this.ticksInVain + 1 : 0;
        if (this.ticksInVain > STALLED_TICKS)
          this.context.violation('T3', `the store of ${this.name} asks for a tick and does nothing with it`);
        return effects;
      },
      nextDeadline: () => machine.nextDeadline(),
    };
  }

  private follow(input: StoreInput): void {
    if (input.type === 'message' && this.context.trace?.showsMessages)
      this.context.trace.note(
        this.context.scheduler.now,
        this.process,
        'store got',
        input.from,
        input.message,
      );
    if (input.type === 'peerUp') this.up.set(input.node.incarnation, input.node);
    if (input.type === 'peerDown') this.up.delete(input.node.incarnation);
    if (input.type === 'linkOpened') this.linked.set(input.peer.incarnation, input.peer);
    if (input.type === 'linkClosed') this.linked.delete(input.incarnation);
  }

  private look(): void {
    try {
      this.machine.check();
    } catch (cause) {
      this.context.violation('invariant', `${this.name}: ${messageOf(cause)}`);
    }
  }
}

function isReadyClock(effect: StoreEffect): boolean {
  return effect.type === 'send' && effect.message.type === 'clock' && effect.message.phase === 'ready';
}

/** The entries of a live node at one moment, read once for all checkers. */
export interface Snapshot {
  readonly node: StoreNode;
  readonly entries: readonly (readonly [key: string, entry: EntryView])[];
}
