/** The job of one simulated process: the real state machine and driver on the virtual main thread. */
import { ClusterClock, jobRecords, MachineDriver } from '@nest-cluster/core/internal';
import {
  isUp,
  type createJob,
  type StoredRun,
  type Instant,
  type JobEffect,
  type JobInput,
  type JobMachine,
  type JobPlan,
  type JobRegister,
  type Random,
  type RegisterOutcome,
  type RunResult,
} from '@nest-cluster/protocol';
import type { RegisterNode } from './register-node.js';

const JOB = 'job';
/** Probability that a run takes longer than the interval of the job, and the maximum duration in milliseconds. */
const LONG_RUNS = 0.1;
const LONG_MS = 3_000;
const SHORT_MS = 400;

/** A request for a manual run sets back a record that is so far ahead of the clock, in milliseconds. */
const SET_BACK_MS = 10_000;

export interface JobAround {
  readonly createJob: typeof createJob;
  readonly plan: JobPlan;
  readonly random: Random;
  /** The method begins. `missed`: the number of missed ticks in the record. */
  began(run: StoredRun, missed: number): void;
  ended(run: StoredRun, result: RunResult): void;
  /** A leader has found that the node with this incarnation is down, so its run may be repeated. */
  foundDown(incarnation: string): void;
  /** After a request for a manual run, a record that is far ahead of the clock starts again at the present (C2). */
  setBack(): void;
  violation(rule: string, what: string): void;
}

export class JobNode {
  readonly clock = new ClusterClock();
  private readonly machine: JobMachine;
  private readonly driver: MachineDriver<JobInput, JobEffect>;
  /** Missed ticks in the last record that this node wrote. */
  private missed = 0;

  constructor(
    readonly node: RegisterNode,
    private readonly around: JobAround,
  ) {
    const { process, info } = node;
    this.machine = around.createJob({
      plan: around.plan,
      self: () => ({ node: node.name, owner: info.incarnation }),
      leads: () => this.leads,
      isUp: (incarnation) => this.isUp(incarnation),
      register: () => this.known,
    });
    const { mono, random, id, after, background, every, soon, turnEnd } = process.main.thread;
    const clocks = (): Instant => ({ mono: mono(), wall: this.now });
    this.driver = new MachineDriver(
      this.machine,
      {
        carryOut: (effect) => this.carryOut(effect),
        failed: (error) => around.violation('throws', error.stack ?? error.message),
      },
      { mono, wall: () => this.now, clocks, random, id, after, background, every, soon, turnEnd },
    );
    node.listeners.push((key) => {
      if (key === jobRecords.keyOf(JOB)) this.changed();
    });
    this.changed();
  }

  get leads(): boolean {
    const { process } = this.node;
    return process.isLeader() && !process.leaving;
  }

  /** The time that the schedule follows. */
  get now(): number {
    return this.clock.now(this.node.process.host.read());
  }

  /** The record, as far as this node knows. */
  get known(): JobRegister | undefined {
    return jobRecords.decoded(this.node.machine.registers.get(jobRecords.keyOf(JOB)));
  }

  changed(): void {
    this.driver.feed({ type: 'changed' });
  }

  /** Asks the leader for a manual run, like an operator. */
  ask(): void {
    if (this.known === undefined) return;
    const { record, revision } = this.known;
    this.node.call(
      jobRecords.writeOf(jobRecords.keyOf(JOB), { ...record, askedAt: this.now }, revision),
      () => undefined,
    );
  }

  end(): void {
    this.driver.end();
  }

  private isUp(incarnation: string): boolean {
    const { members } = this.node.process.view();
    const isFound = members.some((member) => member.node.incarnation === incarnation && isUp(member));
    if (!isFound) this.around.foundDown(incarnation);
    return isFound;
  }

  private carryOut(effect: JobEffect): void {
    if (effect.type === 'write') {
      this.missed = effect.record?.missed ?? 0;
      if (effect.record && this.isSetBackTo(effect.record.upTo)) this.around.setBack();
      const operation = jobRecords.writeOf(jobRecords.keyOf(JOB), effect.record, effect.revision);
      this.node.call(operation, (outcome) => this.answered(outcome));
    } else if (effect.type === 'run') this.run(effect.run);
  }

  private isSetBackTo(upTo: number): boolean {
    const before = this.known?.record;
    if (before === undefined || before.askedAt === null) return false;
    return upTo < before.upTo && before.upTo > this.now + SET_BACK_MS;
  }

  private answered(outcome: RegisterOutcome): void {
    const { type } = outcome;
    const isKnown = type === 'done' || type === 'conflict';
    this.driver.feed({
      type: 'answered',
      outcome: isKnown ? { type, register: jobRecords.decoded(outcome.register) } : { type: 'failed' },
    });
  }

  private run(run: StoredRun): void {
    if (!this.leads) return this.driver.feed({ type: 'ended', result: 'notStarted', error: null });
    const { around, node } = this;
    const { random } = around;
    const { main, lease } = node.process;
    around.began(run, this.missed);
    main.thread.after(random() * (random() < LONG_RUNS ? LONG_MS : SHORT_MS), () => {
      const isAborted = !this.leads || node.process.lease.token !== lease.token;
      // Some methods ignore that they should stop.
      const result = isAborted && random() < 0.5 ? 'interrupted' : 'done';
      around.ended(run, result);
      this.driver.feed({ type: 'ended', result, error: null });
    });
  }
}
