/**
 * One run of a process: the real drivers with virtual clocks, timers and links. While it is paused or its
 * host is suspended, all inputs wait (T2, T3).
 */
import { DeadlineTimer, NodeDriver } from '@nest-cluster/core/internal';
import type { ClusterView, TransportListener } from '@nest-cluster/core/internal';
import { isHeld, NO_LEASE } from '@nest-cluster/protocol';
import type {
  Incarnation,
  NodeInput,
  Lease,
  ControlMachine,
  Message,
  NodeEvent,
  NodeInfo,
  NodeView,
  Random,
} from '@nest-cluster/protocol';
import type { Scheduler } from './scheduler.js';
import type { Host } from './host.js';
import { MainThread } from './main-thread.js';
import type { Network } from './network.js';
import { Thread } from './thread.js';
import { VirtualTransport } from './virtual-transport.js';
import { WatchedMachine } from './watched-machine.js';

/** A control plane with a view of the cluster. */
export interface MachineUnderTest extends ControlMachine {
  view?(): NodeView;
}

/** Receives what a process does, for the checkers and the trace. */
export interface ProcessListener {
  event(process: Process, event: NodeEvent): void;
  /** From now on the process may report that it leads. */
  mayLead(process: Process): void;
  violation(rule: string, what: string): void;
  /** Receives all communication between machines, for a trace. */
  readonly note?: (process: Process, what: string, peer: string, message?: Message) => void;
}

export interface ProcessContext {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly listener: ProcessListener;
  /** Maximum duration of leader work after its end was requested, in milliseconds. */
  readonly workMsMax: () => number;
}

/** View of a machine without a cluster. */
const NO_VIEW: NodeView = {
  state: 'red',
  expected: 0,
  quorum: 0,
  guarantee: 'best-effort',
  leader: null,
  members: [],
  abstainingVoters: [],
};

export class Process {
  readonly main: MainThread;
  readonly transport: VirtualTransport;
  ended = false;
  leaving = false;
  /** True time of its start. */
  readonly startedAt: number;
  paused = false;
  /** The lease that `isLeader()` reads, in memory shared by both threads. */
  lease = NO_LEASE;
  /** The last granted lease, and the true time of its end as expected when it was set. */
  granted: { readonly lease: Lease; readonly trueUntil: number } = { lease: NO_LEASE, trueUntil: 0 };
  /** True time at which this process was last paused. */
  haltedAt = Number.NEGATIVE_INFINITY;
  private readonly thread: Thread;
  private readonly driver: NodeDriver;
  private readonly timer: DeadlineTimer;
  hasLeft = false;
  /** Asks to leave the list of voters, and returns true once the shutdown may go on. Undefined without a list. */
  leaveList: (() => boolean) | undefined;
  /** Called after each input. The view may have changed without an event. */
  stepped: (() => void) | undefined;

  constructor(
    readonly info: NodeInfo,
    readonly host: Host,
    machine: MachineUnderTest,
    random: Random,
    private readonly context: ProcessContext,
  ) {
    const { scheduler, network } = context;
    this.startedAt = scheduler.now;
    this.main = new MainThread(this, scheduler, random, context.workMsMax);
    this.thread = new Thread(host, scheduler, random, () => this.halted);
    this.transport = new VirtualTransport(info, info.address, host, network, this.thread);
    this.driver = this.begin(machine);
    this.timer = new DeadlineTimer(() => this.onTimer(), this.thread);
  }

  get halted(): boolean {
    return this.paused || this.host.suspended;
  }

  /** Opens its port and starts its machine. */
  start(): void {
    this.transport.start(this.info, this.transportListener());
    this.handle({ type: 'start' });
  }

  /** The result of `isLeader()` at this moment (L2). */
  isLeader(): boolean {
    return !this.ended && !this.halted && isHeld(this.lease, this.host.read());
  }

  view(): ClusterView {
    return this.driver.view();
  }

  handle(input: NodeInput): void {
    this.thread.deliver(() => this.take(input));
  }

  end(): void {
    this.ended = true;
    this.driver.stop();
    this.timer.clear();
    this.thread.end();
    this.main.end();
    this.transport.end();
  }

  pause(): void {
    this.paused = true;
    this.haltedAt = Number.POSITIVE_INFINITY;
  }

  /**
   * Resumes after a pause or a suspend. The application may call `isLeader()` before pending inputs are
   * handled.
   */
  resume(): void {
    this.paused = false;
    if (this.halted || this.ended) return;
    this.haltedAt = this.context.scheduler.now;
    this.context.listener.mayLead(this);
    this.thread.resume();
    this.main.thread.resume();
  }

  private begin(machine: MachineUnderTest): NodeDriver {
    const { listener } = this.context;
    const { note } = listener;
    const watched = new WatchedMachine(machine, {
      note: note && ((what, peer, message) => note(this, what, peer, message)),
      stalled: () => listener.violation('T3', `${this.info.name} asks for a tick and does nothing with it`),
    });
    return new NodeDriver(
      this.info,
      {
        step: (input, now) => watched.step(input, now),
        nextDeadline: () => watched.nextDeadline(),
        view: () => machine.view?.() ?? NO_VIEW,
      },
      this.transport,
      { set: (lease) => this.setLease(lease), clear: () => this.setLease(NO_LEASE) },
      { happened: (event) => this.happened(event) },
      {
        probed: () => {},
        failed: (error) => listener.violation('throws', error.stack ?? error.message),
      },
      this.thread,
    );
  }

  private transportListener(): TransportListener {
    return {
      opened: (peer) => {
        // A node that has left opens no link (D4).
        if (this.hasLeft) return this.transport.closeLink(peer.incarnation);
        this.driver.links.set(peer.incarnation, peer);
        this.take({ type: 'linkOpened', peer });
      },
      closed: (incarnation) => {
        this.driver.links.delete(incarnation);
        this.take({ type: 'linkClosed', incarnation });
      },
      dialFailed: (address, failure) =>
        this.take({
          type: 'dialFailed',
          address,
          refused: failure === 'refused',
          rejected: failure === 'rejected',
        }),
      frame: (from, bytes) => this.receive(from, bytes),
      rejected: () => {},
    };
  }

  private receive(from: Incarnation, bytes: Uint8Array): void {
    const message = this.driver.decode(from, bytes);
    if (message === 'outdated') return;
    if (message === undefined)
      return this.context.listener.violation('W5', `${this.info.name} cannot read what was sent to it`);
    this.take({ type: 'message', from, message });
  }

  private take(input: NodeInput): void {
    this.driver.feed(input);
    if (input.type === 'leave') this.closeLinks();
    this.timer.move(this.driver.nextDeadline());
    this.stepped?.();
  }

  /** All pending messages about the leave were sent (M5). */
  private closeLinks(): void {
    this.hasLeft = true;
    this.driver.stop();
    for (const peer of this.driver.links.keys()) this.transport.closeLink(peer);
  }

  private onTimer(): void {
    if (this.driver.nextDeadline() <= this.thread.mono()) this.take({ type: 'tick' });
    else this.timer.set(this.driver.nextDeadline());
  }

  private happened(event: NodeEvent): void {
    this.context.listener.event(this, event);
    if (event.type === 'leadershipLost') this.main.endWork(event.token);
  }

  private setLease(lease: Lease): void {
    this.lease = lease;
    if (lease.until === 0) return;
    this.granted = { lease, trueUntil: this.host.trueTimeOf(lease.until) };
    this.main.beginWork(lease.token);
    this.context.listener.mayLead(this);
  }
}
