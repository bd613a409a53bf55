/** One job on several nodes in virtual time, due every ten seconds. Its register answers at once, if it answers. */
import type { Instant } from '../instant.js';
import { createJob } from './job.js';
import type { CronGuarantee, StoredRun, JobPlan, MissedTicks } from './cron-record.js';
import type { JobEffect, JobInput, JobMachine, JobOutcome, JobRegister } from './machine.js';
import { Schedule } from './cron-instants.js';

const INTERVAL_MS = 10_000;
/** Time until a write without an answer has failed, in milliseconds. */
const TIMEOUT_MS = 2_000;

interface Event {
  readonly at: number;
  readonly act: () => void;
}

export class JobCluster {
  readonly events: string[] = [];
  leader: string | undefined;
  /** How the register treats writes: `silent` ones are executed without an answer. */
  writes: 'answered' | 'silent' | 'refused' = 'answered';
  workMs = 0;
  /** Added to the wall clocks of all nodes. */
  offsetMs = 0;
  private now = 0;
  private register: JobRegister | undefined;
  private readonly nodes = new Map<string, JobMachine>();
  private queue: Event[] = [];

  constructor(
    private readonly missed: MissedTicks = 'once',
    private readonly guarantee: CronGuarantee = 'atLeastOnce',
  ) {}

  private get clocks(): Instant {
    return { mono: this.now, wall: this.now + this.offsetMs };
  }

  join(name: string): void {
    const next = (after: number): number => (Math.floor(after / INTERVAL_MS) + 1) * INTERVAL_MS;
    const schedule = new Schedule({ isHourly: true, next }, () => 0);
    const { missed, guarantee } = this;
    const plan: JobPlan = { expression: '', timeZone: 'UTC', missed, guarantee, schedule };
    const machine = createJob({
      plan,
      self: () => ({ node: name, owner: name }),
      leads: () => this.leader === name,
      isUp: (owner) => this.nodes.has(owner),
      register: () => this.register,
    });
    this.nodes.set(name, machine);
  }

  crash(name: string): void {
    this.nodes.delete(name);
    if (this.leader === name) this.leader = undefined;
    this.changed();
  }

  lead(name: string | undefined): void {
    this.leader = name;
    this.changed();
  }

  /** Requests a manual run. */
  ask(): void {
    const { register, clocks } = this;
    if (register === undefined) return;
    const { record, revision } = register;
    this.register = { record: { ...record, askedAt: clocks.wall }, revision: revision + 1 };
    this.changed();
  }

  pass(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const due = Math.min(...Array.from(this.nodes.values(), (node) => node.nextDeadline()));
      const [event] = this.queue.sort((one, other) => one.at - other.at);
      const at = Math.max(this.now, Math.min(due, event?.at ?? Infinity));
      if (at > end) break;
      this.now = at;
      if (event !== undefined && event.at <= at) {
        this.queue.shift();
        event.act();
      } else
        for (const [name, node] of this.nodes)
          if (node.nextDeadline() <= at) this.feed(name, { type: 'tick' });
    }
    this.now = end;
  }

  private changed(): void {
    for (const name of this.nodes.keys()) this.feed(name, { type: 'changed' });
  }

  private feed(name: string, input: JobInput): void {
    for (const effect of this.nodes.get(name)?.step(input, this.clocks) ?? []) this.carryOut(name, effect);
  }

  private in(ms: number, act: () => void): void {
    this.queue.push({ at: this.now + ms, act });
  }

  private carryOut(name: string, effect: JobEffect): void {
    if (effect.type === 'write') return this.write(name, effect);
    if (effect.type === 'run') return this.run(name, effect.run);
    if (effect.type !== 'decided') return;
    const { missed, interrupted } = effect.change;
    if (missed) this.report(name, `${missed.count} missed since ${timeOf(missed.since)}`);
    if (interrupted)
      this.report(name, `${timeOf(interrupted.scheduledAt)} was interrupted on ${interrupted.node}`);
  }

  private write(name: string, { record, revision }: Extract<JobEffect, { readonly type: 'write' }>): void {
    const { writes } = this;
    const isDone = writes !== 'refused' && this.register?.revision === revision;
    if (isDone) this.register = record ? { record, revision: (revision ?? 0) + 1 } : undefined;
    const answers = writes === 'answered';
    const { register } = this;
    const outcome: JobOutcome = answers
      ? { type: isDone ? 'done' : 'conflict', register }
      : { type: 'failed' };
    this.in(answers ? 0 : TIMEOUT_MS, () => this.feed(name, { type: 'answered', outcome }));
    if (isDone) this.in(0, () => this.changed());
  }

  private run(name: string, { scheduledAt, attempt, missed, isManual }: StoredRun): void {
    if (this.leader !== name) return this.feed(name, { type: 'ended', result: 'notStarted', error: null });
    const details = [
      isManual ? 'manually' : '',
      missed > 0 ? `for ${missed} more` : '',
      attempt > 1 ? `attempt ${attempt}` : '',
    ];
    this.report(name, ['runs', timeOf(scheduledAt), ...details.filter((detail) => detail !== '')].join(' '));
    this.in(this.workMs, () => {
      if (!this.nodes.has(name)) return;
      const result = this.leader === name ? 'done' : 'interrupted';
      if (this.workMs > 0 || result === 'interrupted') this.report(name, `${timeOf(scheduledAt)} ${result}`);
      this.feed(name, { type: 'ended', result, error: null });
    });
  }

  private report(name: string, what: string): void {
    this.events.push(`${name}: ${what}`);
  }
}

/** Seconds since the start. */
function timeOf(instant: number): string {
  return `${instant / 1_000}s`;
}
