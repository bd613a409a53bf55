/** The handler of schedules in one simulated process: the real scheduler on the virtual main thread. */
import { jobRecords, MachineDriver } from '@nest-cluster/core/internal';
import {
  isUp,
  runnerOf,
  type createScheduler,
  type JobInput,
  type JobPlan,
  type JobRegister,
  type NodeInfo,
  type Random,
  type SchedulerEffect,
  type SchedulerInput,
  definitionOfRun,
  type renewedRecord,
  type StoredRun,
} from '@nest-cluster/protocol';
import type { RegisterNode } from './register-node.js';
import { ATTEMPTS, type ScheduleChecker } from './schedule-checker.js';

export const PLAN: JobPlan = {
  expression: '',
  timeZone: 'UTC',
  schedule: null,
  missed: 'skip',
  guarantee: 'atLeastOnce',
  attempts: ATTEMPTS,
  backoffMs: 200,
};
/** The data of a schedule that no node can run. */
export const UNHANDLED = 'unhandled';
const CONCURRENCY = 2;
const RUN_MS = 800;
const FAILURES = 0.4;
const RENEWALS = 0.25;

export interface ScheduleAround {
  readonly create: typeof createScheduler;
  readonly renew: typeof renewedRecord;
  readonly random: Random;
  readonly checker: ScheduleChecker;
  hasHandler(node: NodeInfo): boolean;
  violation(rule: string, what: string): void;
}

export class ScheduleNode {
  private readonly driver: MachineDriver<SchedulerInput, SchedulerEffect>;
  private running = 0;

  constructor(
    readonly node: RegisterNode,
    private readonly around: ScheduleAround,
  ) {
    const machine = around.create({
      concurrency: CONCURRENCY,
      names: () => this.names,
      register: (name) => this.known(name),
      plan: (record) => (record === undefined || record.definition?.data === UNHANDLED ? undefined : PLAN),
      self: () => ({ node: node.name, owner: node.info.incarnation }),
      leads: () => this.isRunner,
      isUp: (incarnation) => {
        const isFound = this.members.some((member) => member.incarnation === incarnation);
        if (!isFound) around.checker.foundDown(incarnation);
        return isFound;
      },
    });
    this.driver = new MachineDriver(
      machine,
      {
        carryOut: (effect) => this.carryOut(effect),
        failed: (error) => around.violation('throws', error.stack ?? error.message),
      },
      node.process.main.thread,
    );
    node.listeners.push((key) => {
      if (jobRecords.isScheduleKey(key)) this.tell(key, { type: 'changed' });
    });
    this.driver.feed({ type: 'changed' });
  }

  /** Whether a schedule runs or is due, as far as this node knows. */
  get hasWork(): boolean {
    return this.names.some((name) => {
      const { run, nextAt, definition } = this.known(name)?.record ?? {};
      const dueAt = run ? Math.max(run.retryAt ?? 0, run.scheduledAt) : (nextAt ?? Infinity);
      return definition?.data !== UNHANDLED && dueAt <= this.node.process.host.wall();
    });
  }

  end(): void {
    this.driver.end();
  }

  private get names(): string[] {
    return [...this.node.machine.registers.keys()].filter(jobRecords.isScheduleKey);
  }

  private get members(): NodeInfo[] {
    return this.node.process
      .view()
      .members.filter(isUp)
      .map(({ node }) => node);
  }

  private get isRunner(): boolean {
    const { process, info } = this.node;
    const leader = process.view().leader?.node;
    const ready = this.members
      .filter((node) => this.around.hasHandler(node))
      .map(({ incarnation }) => incarnation);
    const known = leader ? { incarnation: leader.incarnation, hasJob: this.around.hasHandler(leader) } : null;
    return !process.leaving && runnerOf('handler', known, ready) === info.incarnation;
  }

  private known(name: string): JobRegister | undefined {
    return jobRecords.decoded(this.node.machine.registers.get(name));
  }

  private tell(name: string, input: JobInput): void {
    this.driver.feed({ type: 'job', name, input });
  }

  private carryOut(effect: SchedulerEffect): void {
    if (effect.type === 'unreadable') throw effect.error;
    if (effect.type === 'run') return this.run(effect);
    if (effect.type !== 'write') return;
    if (effect.record) this.around.checker.writing(effect.name, effect.record);
    this.node.call(jobRecords.writeOf(effect.name, effect.record, effect.revision), (answer) =>
      this.tell(effect.name, {
        type: 'answered',
        outcome:
          'register' in answer
            ? { type: answer.type, register: jobRecords.decoded(answer.register) }
            : { type: 'failed' },
      }),
    );
  }

  private renew(name: string, id: string, run: StoredRun): void {
    const known = this.known(name);
    const now = Math.floor(this.node.process.host.wall());
    const successor = { id: `${id}.${run.attempt}`, at: now + RUN_MS, data: '' };
    const record = this.around.renew(known?.record, run, PLAN, successor, now);
    if (record === undefined) return;
    this.around.checker.renewing(id, successor.id, successor.at);
    this.node.call(jobRecords.writeOf(name, record, known?.revision), () => undefined);
  }

  private run({ name, run, record }: Extract<SchedulerEffect, { readonly type: 'run' }>): void {
    if (!this.isRunner) return this.tell(name, { type: 'ended', result: 'notStarted', error: null });
    const { checker, random } = this.around;
    const id = definitionOfRun(record)?.id ?? '';
    checker.began(id, run);
    if (++this.running > CONCURRENCY)
      this.around.violation('Q3', `${run.node} has ${this.running} runs at once`);
    const { thread } = this.node.process.main;
    const runMs = random() * RUN_MS;
    if (random() < RENEWALS) thread.after(random() * runMs, () => this.renew(name, id, run));
    thread.after(runMs, () => {
      const failure = this.isRunner ? 'failed' : 'interrupted';
      const result = random() < FAILURES ? failure : 'done';
      this.running--;
      checker.ended(id, run, result);
      this.tell(name, { type: 'ended', result, error: null });
    });
  }
}
