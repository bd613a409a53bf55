/** The registers of one simulated process: the real driver and codec on the virtual main thread. */
import {
  contactPoint,
  Links,
  parseContactPoint,
  RegisterDriver,
  type RegisterNews,
} from '@nest-cluster/core/internal';
import type {
  Address,
  createRegisters,
  ListOptions,
  NodeEvent,
  Proposal,
  RegisterInput,
  NodeInfo,
  Receipt,
  Register,
  RegisterMachine,
  RegisterOperation,
  RegisterOptions,
  RegisterOutcome,
} from '@nest-cluster/protocol';
import type { Network } from '../network.js';
import type { Process } from '../process.js';
import type { Scheduler } from '../scheduler.js';
import { VirtualTransport } from '../virtual-transport.js';
import { watchMessageOrder } from './message-order.js';

/** Delay between the protocol's thread and the main thread, in milliseconds. */
const HOP_MS = 0.05;
const TIMEOUT_MS = 5_000;

export interface RegisterAround {
  readonly scheduler: Scheduler;
  readonly network: Network;
  readonly createRegisters: typeof createRegisters;
  readonly options: RegisterOptions;
  readonly voters: readonly string[] | undefined;
  readonly list?: ListOptions | undefined;
  /** Passes a proposal to the store, which then also asks for the seat. Default: the node has no store. */
  prepare?(proposal: Proposal): void;
  /** The list of voters or the search has changed, which causes no event. */
  viewed?(): void;
  /** The leader has answered an operation in this version of the state. */
  answered(version: number): void;
  /** This node decides, and has no register, not even a session. */
  leadsEmpty?(): void;
  violation(rule: string, what: string): void;
}

export class RegisterNode {
  ended = false;
  /** Called for each change on this node. */
  readonly listeners: ((key: string, register: Register | undefined, receipt?: Receipt) => void)[] = [];
  readonly machine: RegisterMachine;
  private readonly transport: VirtualTransport;
  private readonly links: Links;
  private readonly registers: RegisterDriver;
  private readonly pending = new Map<number, (outcome: RegisterOutcome) => void>();
  private lastId = 0;
  private keepsSeat = false;

  constructor(
    readonly process: Process,
    private readonly around: RegisterAround,
  ) {
    const { info, main, host } = process;
    const address = contactPoint(parseContactPoint(info.address)?.host ?? '', info.dataPort) as Address;
    this.transport = new VirtualTransport(info, address, host, around.network, main.thread);
    this.links = new Links(
      this.transport,
      {
        rejected: (reason) => around.violation('W5', `${this.name} turned ${reason} away`),
        unreachable: () => {},
      },
      main.thread,
    );
    const { voters, options } = around;
    this.machine = around.createRegisters({
      self: info,
      options,
      list: around.list,
      ...(voters && { voters }),
      leads: (token) => {
        const leads = process.isLeader() && process.lease.token === token;
        if (leads && this.machine.registers.size === 0 && this.machine.position) around.leadsEmpty?.();
        return leads;
      },
    });
    watchMessageOrder(this.machine, (what) => around.violation('K9', what));
    this.registers = new RegisterDriver(
      this.machine,
      this.links,
      {
        carryOut: (news) => {
          if (this.ended) return;
          if (news.type === 'changed') {
            const { key, register, receipt } = news.change;
            for (const changed of this.listeners) changed(key, register, receipt);
            return;
          }
          if (news.type !== 'answered') return this.serveList(news);
          const settle = this.pending.get(news.id);
          this.pending.delete(news.id);
          settle?.(news.outcome);
        },
        failed: (error) => around.violation('throws', error.stack ?? error.message),
      },
      main.thread,
    );
  }

  get info(): NodeInfo {
    return this.process.info;
  }

  get name(): string {
    return this.info.name.split('@')[0] ?? this.info.name;
  }

  /** An application could make a call now. */
  get isResponsive(): boolean {
    const { main, leaving } = this.process;
    return !this.ended && !main.thread.halted && main.thread.isIdle && !leaving;
  }

  start(): void {
    this.links.start(this.info);
    this.count();
    if (this.around.list) this.joinList();
  }

  feed(input: RegisterInput): void {
    this.registers.feed(input);
  }

  call(operation: RegisterOperation, settle: (outcome: RegisterOutcome) => void): void {
    const id = ++this.lastId;
    this.pending.set(id, (outcome) => {
      if (outcome.type === 'done' || outcome.type === 'conflict') this.around.answered(outcome.version);
      settle(outcome);
    });
    const waitMs = operation.type === 'write' ? operation.waitMs : 0;
    this.registers.feed({ type: 'call', id, operation, timeoutMs: TIMEOUT_MS + waitMs });
  }

  /** Events of the control plane reach the main thread in order, after a short delay. */
  event(event: NodeEvent): void {
    this.around.scheduler.in(HOP_MS, () =>
      this.process.main.run(() => {
        if (this.ended) return;
        this.count();
        this.links.event(event);
        if (event.type === 'leaderChanged')
          this.registers.leads(event.leader?.node.incarnation, event.leader?.token ?? 0);
      }),
    );
  }

  end(): void {
    this.ended = true;
    this.registers.end();
    this.links.end();
    this.transport.end();
  }

  private joinList(): void {
    const { process, around } = this;
    let last: readonly unknown[] = [];
    process.stepped = (): void => {
      const { quorum, expected, voting } = process.view();
      const view = [quorum, expected, voting?.list, voting?.kept, voting?.recoveries, !voting?.awaited];
      if (view.every((part, at) => part === last[at])) return;
      last = view;
      around.scheduler.in(HOP_MS, () =>
        process.main.run(() => {
          around.viewed?.();
          this.count();
        }),
      );
    };
    process.leaveList = (): boolean => {
      process.handle({ type: 'eagerness', eagerness: 'last' });
      process.main.run(() => this.feed({ type: 'seat', wish: 'never' }));
      return !this.keepsSeat || process.view().state === 'red';
    };
    if (around.prepare === undefined) this.feed({ type: 'seat', wish: 'now' });
  }

  private serveList(news: RegisterNews): void {
    const { around, process } = this;
    if (news.type === 'keepList') around.scheduler.in(HOP_MS, () => process.handle(news));
    if (news.type === 'status') this.keepsSeat = news.status.isNeeded && !news.status.isStalled;
    if (news.type !== 'prepare') return;
    if (around.prepare) around.prepare(news.proposal);
    else this.feed({ type: 'prepared', proposal: news.proposal });
  }

  private count(): void {
    const { quorum, expected, voting } = this.process.view();
    this.registers.counted(quorum, expected, this.around.list && voting);
  }
}
