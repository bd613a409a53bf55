/**
 * Registers of all processes, and clients that use them at random: conditional writes, and locks. Checks that the registers are
 * linearizable (K1), that no two nodes hold a lock at the same time (X1), and that tokens grow (X2). All nodes also
 * are candidates in elections by name, and run a scheduled job.
 */
import { hasVote, REGISTER_DEFAULTS, seededRandom } from '@nest-cluster/protocol';
import type { NodeEvent, Random } from '@nest-cluster/protocol';
import type { Checker } from '../checker.js';
import { Network } from '../network.js';
import type { Process } from '../process.js';
import { pick, quorumOf } from '../settings.js';
import type { World } from '../world.js';
import { ElectionFleet } from './election-fleet.js';
import { JobFleet } from './job-fleet.js';
import { LockClients } from './lock-clients.js';
import { RegisterClients } from './register-clients.js';
import { RegisterNode } from './register-node.js';
import { ScheduleFleet } from './schedule-fleet.js';
import type { RegisterImplementation } from './register-implementation.js';

const PACE_MS = 40;

export class RegisterFleet implements Checker {
  readonly nodes = new Map<Process, RegisterNode>();
  readonly random: Random;
  private readonly network: Network;
  private readonly clients: RegisterClients;
  private readonly locks: LockClients;
  private readonly elections: ElectionFleet;
  private readonly jobs: JobFleet;
  private readonly schedules: ScheduleFleet;
  private isWorking = false;
  /** A majority has lost its state since a leader last began without one. */
  private mayFound = false;
  /** The latest state of which a caller knows. */
  private lastVersion = 0;
  /** Number of processes that have ended in this phase. */
  private endings = 0;
  /** Maximum offset of a wall clock at the start of a process, in milliseconds. */
  private furthestMs = Number.NEGATIVE_INFINITY;

  constructor(
    readonly world: World,
    private readonly implementation: RegisterImplementation,
  ) {
    this.random = seededRandom(world.settings.seed ^ 0x7e);
    this.network = new Network(world.scheduler, world.conditions, true);
    this.clients = new RegisterClients(world, this.random, implementation, () => this.network.isLate);
    this.locks = new LockClients(world, this.random, implementation, () => this.living);
    this.elections = new ElectionFleet(world, this.random, implementation);
    this.jobs = new JobFleet(world, implementation.createJob);
    this.schedules = new ScheduleFleet(world, implementation.createScheduler, implementation.renewedRecord);
  }

  get living(): RegisterNode[] {
    return [...this.nodes.values()];
  }

  /** Nothing waits for an answer. */
  get isReached(): boolean {
    return (
      this.isWorking ||
      (this.clients.isReached && this.elections.isReached && this.jobs.isReached && this.schedules.isReached)
    );
  }

  started(process: Process): void {
    this.furthestMs = Math.max(this.furthestMs, process.host.wallOffset);
    const { world, network, implementation, random } = this;
    const options = {
      ...REGISTER_DEFAULTS,
      ...(random() < 0.5 && { partBytes: 200 }),
    };
    const node = new RegisterNode(process, {
      scheduler: world.scheduler,
      network,
      createRegisters: implementation.createRegisters,
      options,
      voters: world.settings.voters,
      list: world.voting?.list,
      answered: (version) => {
        this.lastVersion = Math.max(this.lastVersion, version);
      },
      leadsEmpty: () => {
        if (this.mayFound) this.locks.founded();
        this.mayFound = false;
      },
      violation: (rule, what) => world.violate(rule, what),
    });
    this.nodes.set(process, node);
    this.clients.watch(node);
    node.start();
    this.elections.started(node);
    this.jobs.started(node);
    this.schedules.started(node);
  }

  ended(process: Process): void {
    const node = this.nodes.get(process);
    if (node === undefined) return;
    this.nodes.delete(process);
    this.elections.ended(node);
    this.jobs.ended(node);
    this.schedules.ended(node);
    node.end();
    this.clients.ended(node);
    this.endings++;
    if (!this.hasLostMajority()) return;
    this.lastVersion = 0;
    this.clients.mayLose();
    this.mayFound = true;
    this.jobs.mayLose();
    this.schedules.mayLose();
    if (!this.areClocksApart()) return;
    this.locks.mayLose();
    this.elections.mayLose();
  }

  event(process: Process, event: NodeEvent): void {
    const node = this.nodes.get(process);
    node?.event(event);
    if (node !== undefined) this.jobs.event(node, event);
  }

  healed(): void {
    this.isWorking = false;
    this.clients.healed(this.living);
    this.elections.healed();
    this.jobs.healed();
    this.schedules.healed();
  }

  startClients(): void {
    if (this.isWorking) return;
    this.isWorking = true;
    this.endings = 0;
    this.clients.startPhase();
    this.jobs.startPhase();
    this.schedules.startPhase();
    this.next();
  }

  takeLocksInBurst(process: Process, forMs: number): void {
    const node = this.nodes.get(process);
    if (node?.isResponsive) this.locks.actInBurst(node, this.world.scheduler.now + forMs);
  }

  /** No replica has the last acknowledged state, or a majority has forgotten theirs. Registers survive the loss of a minority (K3). */
  private hasLostMajority(): boolean {
    const { settings } = this.world;
    const voters = settings.voters?.length ?? settings.size ?? settings.nodes;
    const names = settings.voters && new Set(settings.voters);
    const versions = this.living.flatMap(({ machine, info }) =>
      machine.position !== undefined && hasVote(names, info) ? machine.position.version : [],
    );
    // If fewer nodes than a quorum have ended, a missing version shows a wrong acknowledgement, and excuses nothing.
    const endedInTurn = this.endings >= quorumOf(settings) && Math.max(...versions) < this.lastVersion;
    return voters - versions.length >= quorumOf(settings) || endedInTurn;
  }

  /** After the loss of a majority, tokens depend on the wall clocks (L3). */
  private areClocksApart(): boolean {
    const { hosts, settings } = this.world;
    const lowestMs = Math.min(...hosts.map(({ wallOffset }) => wallOffset));
    return this.furthestMs - lowestMs > settings.leadership.leaseMs / 2;
  }

  private next(): void {
    const { world, random } = this;
    world.scheduler.in(-PACE_MS * Math.log(1 - random()), () => {
      if (!this.isWorking) return;
      const node = pick(
        this.living.filter(({ isResponsive }) => isResponsive),
        random,
      );
      if (node !== undefined && random() < 0.3) this.locks.act(node);
      else if (node !== undefined) this.clients.act(node);
      this.next();
    });
  }
}
