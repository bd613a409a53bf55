/** The state of a run: hosts, processes, network and true time. Checkers use it as the truth. */
import { VERSIONS } from '@nest-cluster/core/internal';
import { onDirectory, seededRandom } from '@nest-cluster/protocol';
import type { Address, Incarnation, NodeEvent, NodeInfo, NodeName, Random } from '@nest-cluster/protocol';
import type { LeadershipOptions, NodeMachineConfig } from '@nest-cluster/protocol';
import type { Instant } from '@nest-cluster/protocol';
import { Scheduler } from './scheduler.js';
import { Checkers } from './checker.js';
import type { Ending, Violation } from './checker.js';
import { Conditions } from './conditions.js';
import { Host } from './host.js';
import { Network } from './network.js';
import { Process } from './process.js';
import type { ProcessListener, MachineUnderTest, ProcessContext } from './process.js';
import type { Settings } from './settings.js';
import { nameOf } from './settings.js';
import type { Trace } from './trace.js';
import { EventView } from './event-view.js';
import { deriveVoting, type VotingSettings } from './voting.js';

/** The tested code: the current build, or one with a disabled rule. */
export interface Implementation {
  /** Creates the control plane of one node. */
  createMachine(config: NodeMachineConfig, now: Instant): MachineUnderTest;
}

const DISCOVERY_MS = 15_000;
/** Interval of a discovery that lists all running nodes, in milliseconds. */
const LISTING_MS = 2_000;
const DATA_PORT = 45_894;
/** Maximum fraction of lost frames in a healthy network (M4). */
export const FAIR_LOSS = 0.1;

export class World {
  readonly scheduler = new Scheduler();
  readonly random: Random;
  readonly conditions: Conditions;
  readonly network: Network;
  /** Undefined unless the nodes keep a list of voters. */
  readonly voting: VotingSettings | undefined;
  readonly hosts: Host[];
  readonly checkers = new Checkers();
  readonly views = new Map<Process, EventView>();
  /** At most one running process per name, except for duplicates. */
  readonly running = new Set<Process>();
  /** Maximum duration of leader work after its end was requested, in milliseconds. */
  workMsMax = 1_000;
  /** Leadership options of a new process. */
  leadership: LeadershipOptions;

  /** Contact points from discovery (D1). */
  contactPoints: readonly Address[];
  violation: Violation | undefined;
  /** Incremented by everything that may delay what is guaranteed without faults. */
  disturbances = 0;
  /** True time of the last broken link. A node that leaves right after it may not reach any other. */
  linksBrokenAt = Number.NEGATIVE_INFINITY;
  private disturbedAt = 0;
  private unfairAt = 0;
  private lingersMs = 0;
  private readonly processContext: ProcessContext;

  constructor(
    readonly settings: Settings,
    private readonly implementation: Implementation,
    readonly trace?: Trace,
  ) {
    this.random = seededRandom(settings.seed ^ 0x5eed);
    const { scheduler, random } = this;
    this.voting = settings.listed ? deriveVoting({ size: settings.size }) : undefined;
    this.leadership = settings.leadership;
    this.hosts = settings.rates.map(
      (rate, index) =>
        new Host(index, `host-${index}`, scheduler, {
          rate,
          monoOrigin: Math.floor(random() * 1e9),
          wallOffset: settings.wallOffsets[index] ?? 0,
        }),
    );
    this.contactPoints = this.hosts.map(({ index }) => addressOf(index));
    this.conditions = new Conditions(
      this.hosts.length,
      seededRandom(random() * 2 ** 32),
      () => this.scheduler.now,
    );
    this.conditions.quality = settings.network;
    this.network = new Network(scheduler, this.conditions);
    this.processContext = {
      scheduler,
      network: this.network,
      listener: this.processListener(),
      workMsMax: () => this.workMsMax,
    };
  }

  /** Starts a process with this name, on its own host or on a free one. */
  start(index: number, at?: Host, name = nameOf(index), directory?: string): Process {
    const host =
      at ??
      this.hosts.find((candidate) => candidate.index === index && this.isFree(candidate)) ??
      this.addHost();
    host.lost = false;
    const drawn = this.drawIncarnation();
    const info: NodeInfo = {
      name: name as NodeName,
      incarnation: directory === undefined ? drawn : onDirectory(drawn, directory),
      address: addressOf(host.index),
      dataPort: DATA_PORT,
      ...(this.settings.singleHost && {
        address: `host:${1_000 + host.index}` as Address,
        dataPort: 2_000 + host.index,
      }),
      startedAt: host.wall(),
      priority: 0,
      protocol: VERSIONS.max,
    };
    const random = seededRandom(this.random() * 2 ** 32);
    const { leadership } = this;
    const { membership, size, voters } = this.settings;
    const machine = this.implementation.createMachine(
      {
        self: info,
        membership,
        leadership,
        random,
        ...(size && { size }),
        ...(voters && { voters }),
        ...this.voting?.machine,
      },
      host.read(),
    );
    const process = new Process(info, host, machine, random, this.processContext);
    this.running.add(process);
    this.views.set(process, new EventView());
    this.disturbed(`${info.name} starts as ${info.incarnation.slice(0, 6)}`);
    this.checkers.started(process);
    process.start();
    this.discover(process, this.random() * 50);
    return process;
  }

  /** A host without a process. */
  addHost(): Host {
    const host = this.hosts.find((candidate) => this.isFree(candidate));
    if (!host) throw new RangeError('no host is free');
    return host;
  }

  end(process: Process, how: Ending): void {
    if (process.ended) return;
    this.checkers.ended(process, how);
    process.end();
    this.running.delete(process);
    this.views.delete(process);
    this.disturbed(`${process.info.name} ended: ${how}`);
  }

  /** Marks a disturbance, which suspends the rules for times without faults. */
  disturbed(what: string): void {
    this.disturbances++;
    this.disturbedAt = this.scheduler.now;
    // Pending frames still have the delay of the earlier conditions.
    if (!this.conditions.isFair(FAIR_LOSS)) {
      this.lingersMs = Math.max(this.lingersMs, this.conditions.longestDelay());
      this.unfairAt = Number.POSITIVE_INFINITY;
    } else if (this.unfairAt === Number.POSITIVE_INFINITY) {
      this.unfairAt = this.scheduler.now + this.lingersMs;
      this.lingersMs = 0;
    }
    this.checkers.disturbed();
    this.trace?.fault(this.scheduler.now, what);
  }

  /** There is no fault, and there was none for `ms` milliseconds. */
  isCalm(ms: number): boolean {
    if (this.scheduler.now - this.disturbedAt < ms || !this.isFair(ms)) return false;
    for (const { halted, main, leaving } of this.running) if (halted || main.blocked || leaving) return false;
    return true;
  }

  /** For `ms` milliseconds, the network had only the permitted loss and no long delay. */
  isFair(ms: number): boolean {
    return this.scheduler.now - this.unfairAt >= ms;
  }

  /**
   * Another process with the same name is running. One of the two stays out, and sees no live members (T1).
   */
  hasSameName(process: Process): boolean {
    for (const other of this.running)
      if (other !== process && other.info.name === process.info.name) return true;
    return false;
  }

  /** Number of running processes with a vote. */
  votersRunning(): number {
    const { voters } = this.settings;
    let count = 0;
    for (const { info } of this.running) if (voters?.includes(info.name) ?? true) count++;
    return count;
  }

  /** The process that leads, if there is one. */
  leader(): Process | undefined {
    for (const process of this.running) if (process.isLeader()) return process;
    return undefined;
  }

  viewOf(process: Process): EventView {
    const view = this.views.get(process);
    if (!view) throw new Error(`${process.info.name} has ended`);
    return view;
  }

  violate(rule: string, what: string): void {
    if (this.violation) return;
    this.violation = { rule, what, at: this.scheduler.now };
    this.trace?.fault(this.scheduler.now, `VIOLATION of ${rule}: ${what}`);
  }

  private isFree(host: Host): boolean {
    for (const process of this.running) if (process.host === host) return false;
    return true;
  }

  private discover(process: Process, ms: number): void {
    this.scheduler.in(ms, () => {
      if (process.ended || process.leaving) return;
      if (this.voting) {
        const addresses = [...this.running].map(({ info }) => info.address);
        process.handle({ type: 'contacts', addresses, isAnswer: true });
        return this.discover(process, LISTING_MS * (0.8 + 0.4 * this.random()));
      }
      process.handle({ type: 'contacts', addresses: this.contactPoints });
      this.discover(process, DISCOVERY_MS * (0.8 + 0.4 * this.random()));
    });
  }

  private drawIncarnation(): Incarnation {
    let digits = '';
    for (let word = 0; word < 4; word++)
      digits += Math.floor(this.random() * 2 ** 32)
        .toString(16)
        .padStart(8, '0');
    return digits as Incarnation;
  }

  private processListener(): ProcessListener {
    const { trace } = this;
    return {
      event: (process: Process, event: NodeEvent) => {
        trace?.event(this.scheduler.now, process, event);
        this.views.get(process)?.apply(event);
        this.checkers.event(process, event);
      },
      mayLead: (process: Process) => this.checkers.mayLead(process),
      violation: (rule: string, what: string) => this.violate(rule, what),
      ...(trace?.showsMessages && {
        note: (process, what, peer, message) => trace.note(this.scheduler.now, process, what, peer, message),
      }),
    };
  }
}

export function addressOf(hostIndex: number): Address {
  return `host-${hostIndex}:45893` as Address;
}
