/**
 * The records of one method on one node: that of a job, or the schedules of a handler. A record has a machine (`job.ts`) only while this
 * node claims, runs or records one of its ticks. Each method has its own scheduler, so none can starve another.
 *
 *   a name is in   while
 *   ready          it waits for a decision, which needs a free slot. Manual and interrupted runs come first, then the oldest
 *   active         its machine works
 *   timed          its next tick or attempt is not due, or it is left to another node for a while
 *   polled         another node runs it, or its record could not be read or written
 *   none           nothing happens until its record changes, or until this node becomes the one that runs it
 */
import { addTo, restore, takeEarliest } from '../heap.js';
import type { Instant } from '../instant.js';
import type { CronRecord, JobChange, JobPlan } from './cron-record.js';
import { createJob } from './job.js';
import type { KeyTurns } from './key-turns.js';
import type { JobConfig, JobEffect, JobInput, JobMachine, JobRegister } from './machine.js';
import { isUrgent } from './pending-ticks.js';
import { isClaimed } from './states.js';

/** Configuration of a scheduler. All functions are called when they matter. */
export interface SchedulerConfig extends Pick<JobConfig, 'self' | 'leads' | 'isUp' | 'delayMs'> {
  /** The number of slots. Each run takes one, so at most this many run at the same time. */
  readonly concurrency: number;
  /** A lower limit that applies now. Default: none. */
  readonly slotsMax?: (() => number) | undefined;
  /** Whether this record goes before a backlog, as manual and interrupted runs do. Default false. */
  readonly goesFirst?: ((record: CronRecord) => boolean) | undefined;
  /** Chooses among the records that wait for a slot. Default: the oldest goes first. */
  readonly turns?: KeyTurns | undefined;
  /** Whether a run gives up its slot while its result is recorded. Default false. */
  readonly freesSlotEarly?: () => boolean;
  /** If the record that changes now has waited for a slot outside of this node: since when, as a wall clock time. */
  readonly backlogSince?: () => number | undefined;
  /** Where the node keeps a run that must be alone. Default: no run waits for it. */
  readonly quarantine?: {
    enter(name: string, ms: number, patienceMs: number, wasBlocked: boolean): boolean;
    leave(name: string): void;
    /** Whether only manual and interrupted runs may begin now. */
    holdsBacklog?(): boolean;
  };
  /** For how many milliseconds the decision about a record is left to other nodes; `Infinity` if it needs none. Default 0. */
  readonly deferMs?: ((name: string) => number) | undefined;
  /** The names of all records. */
  readonly names: () => Iterable<string>;
  /** The register as this node knows it. */
  readonly register: (name: string) => JobRegister | undefined;
  /** The plan of a record; undefined if nothing is to run. */
  readonly plan: (record: CronRecord | undefined, name: string) => JobPlan | undefined;
}

/** Inputs of a scheduler. */
export type SchedulerInput =
  | { readonly type: 'job'; readonly name: string; readonly input: JobInput }
  /** The leader or a member has changed. */
  | { readonly type: 'changed' }
  /** The plans of all records have changed. */
  | { readonly type: 'replanned' }
  | { readonly type: 'flush' }
  | { readonly type: 'tick' };

/** An effect for the record with this name. `unreadable`: it is tried again after a second. */
export type SchedulerEffect = { readonly name: string } & (
  JobEffect | { readonly type: 'unreadable'; readonly error: unknown }
);

/** The records of a method, as one node sees them. */
export interface SchedulerMachine {
  /** Handles one input, and returns the resulting effects in order. `now.wall` is the time that the schedules follow. */
  step(input: SchedulerInput, now: Instant): SchedulerEffect[];
  /** Monotonic time in milliseconds by which `tick` must be stepped. */
  nextDeadline(): number;
  /** No run is under way, and all results are recorded. */
  readonly isIdle: boolean;
  /** The number of slots that no record has or waits for. */
  readonly freeSlots: number;
  /** The number of slots that no record has. */
  readonly openSlots: number;
}

/** Maximum time between two readings of the wall clock, which may jump, in milliseconds. */
const POLL_MS = 1_000;
/** A process was paused if no step has come for so long, in milliseconds. A lone node leads again at once after that. */
const PAUSE_MS = 10_000;
/** Most decisions in one step, so that the event loop goes on. */
const ACTIVATIONS_MAX = 64;

class Scheduler implements SchedulerMachine {
  /** The names that wait for a free slot, each with the wall clock time since which it has waited. */
  private readonly ready = new Map<string, number>();
  /** The ready names that go before a backlog. */
  private readonly urgent = new Set<string>();
  /** The names that wait to be alone: since when as a monotonic time, and the wall clock time at which their lateness stands still. */
  private readonly suspects = new Map<string, { readonly since: number; readonly waitedSince: number }>();
  private readonly active = new Map<string, JobMachine>();
  /** Active names whose record has changed meanwhile. */
  private readonly outdated = new Set<string>();
  /** Active names that only record a result, and have no slot. */
  private readonly recording = new Set<string>();
  /** The active machines that have a deadline. */
  private readonly rewriting = new Set<JobMachine>();
  private readonly polled = new Set<string>();
  private readonly timed = new Map<string, number>();
  /** Timed names that are left to other nodes until then. */
  private readonly deferred = new Set<string>();
  /** Entries that differ from `timed` are obsolete. */
  private heap: { readonly at: number; readonly name: string }[] = [];
  private pollAt = 0;
  private leads = false;
  private mayClaim = false;
  private now: Instant = { mono: 0, wall: 0 };
  private effects: SchedulerEffect[] = [];

  constructor(private readonly config: SchedulerConfig) {}

  get isIdle(): boolean {
    return this.active.size === 0;
  }

  get freeSlots(): number {
    return Math.max(0, this.openSlots - this.ready.size + (this.config.turns?.countBlocked() ?? 0));
  }

  get openSlots(): number {
    return this.slots - this.active.size + this.recording.size;
  }

  private get slots(): number {
    return Math.min(this.config.concurrency, this.config.slotsMax?.() ?? Infinity);
  }

  private get canActivate(): boolean {
    const { turns, quarantine } = this.config;
    if (this.ready.size === 0 || !this.hasSlot) return false;
    if (quarantine?.holdsBacklog?.()) return !this.listInTurn().next().done;
    return turns === undefined || turns.findNext() !== undefined;
  }

  private get hasSlot(): boolean {
    return this.openSlots > 0;
  }

  step(input: SchedulerInput, now: Instant): SchedulerEffect[] {
    // After the clock was set back, all records are woken as at the start of a term.
    if (now.wall < this.now.wall - POLL_MS || input.type === 'replanned') this.leads = false;
    const wasPaused = this.isIdle && now.mono > this.now.mono + PAUSE_MS;
    this.now = now;
    this.effects = [];
    if (wasPaused) this.restartWaits();
    this.config.turns?.passTime(now.mono);
    if (input.type === 'changed' || input.type === 'replanned') this.pollAt = 0;
    else if (input.type === 'tick') this.tick();
    else if (input.type === 'job') this.pass(input.name, input.input);
    return this.effects;
  }

  nextDeadline(): number {
    if (this.canActivate) return 0;
    const { mono, wall } = this.now;
    let next = Math.min(this.pollAt, mono + (this.heap[0]?.at ?? Infinity) - wall);
    for (const job of this.rewriting) next = Math.min(next, job.nextDeadline());
    return next;
  }

  private pass(name: string, input: JobInput): void {
    if (input.type === 'changed') return this.wake(name);
    const job = this.active.get(name);
    if (job === undefined) return;
    // While others wait, this step claims nothing.
    if (this.ready.size === 0) this.checkLead();
    // A record that is always due must not keep its slot while others wait.
    this.mayClaim = this.leads && this.ready.size === 0 && (this.hasSlot || !this.recording.has(name));
    this.mayClaim &&= this.keepsKey(name, input);
    this.drive(name, job, input);
    // A cancellation may have overtaken the answer to the claim.
    if (this.outdated.has(name)) this.wake(name);
  }

  /** A call may have given the schedule another key, whose slots may all be taken. */
  private keepsKey(name: string, input: JobInput): boolean {
    const { turns } = this.config;
    if (turns === undefined || input.type !== 'answered') return turns === undefined;
    const register = 'register' in input.outcome ? input.outcome.register : undefined;
    return register === undefined || turns.hasSlotFor(name, register.record);
  }

  private wake(name: string, mayDefer = true): void {
    this.deferred.delete(name);
    this.timed.delete(name);
    this.polled.delete(name);
    const job = this.active.get(name);
    if (job === undefined) return this.enqueue(name, mayDefer ? (this.config.deferMs?.(name) ?? 0) : 0);
    this.outdated.add(name);
    this.drive(name, job, { type: 'changed' });
  }

  private enqueue(name: string, deferMs: number): void {
    if (deferMs === Infinity) this.endWait(name);
    else if (deferMs === 0 || this.ready.has(name))
      this.markReady(name, this.ready.get(name) ?? this.config.backlogSince?.() ?? this.now.wall);
    else {
      this.deferred.add(name);
      this.wakeAt(name, this.now.wall + deferMs);
    }
  }

  private markReady(name: string, since: number): void {
    this.ready.set(name, since);
    this.urgent.delete(name);
    const record = this.readRecord(name);
    if (record && (isUrgent(record) || this.config.goesFirst?.(record))) this.urgent.add(name);
    this.config.turns?.addWaiting(name, record, since);
  }

  private endWait(name: string): void {
    for (const names of [this.ready, this.urgent, this.suspects]) names.delete(name);
    this.config.turns?.removeWaiting(name);
  }

  private readRecord(name: string): CronRecord | undefined {
    try {
      return this.config.register(name)?.record;
    } catch {
      // `drive()` reports a record that cannot be read.
      return undefined;
    }
  }

  /** The wait for a missing owner begins with the first question about it, and must not come on top of the wait for a slot (C10). */
  private checkOwners(): void {
    for (const name of this.urgent) {
      const run = this.readRecord(name)?.run;
      if (isClaimed(run)) this.config.isUp(run.owner, run);
    }
  }

  private checkLead(): void {
    const led = this.leads;
    this.leads = this.config.leads();
    if (this.leads && !led) this.wakeAll();
  }

  private wakeAll(): void {
    this.restartWaits();
    for (const name of this.config.names()) this.wake(name);
  }

  /** A time in which this node could not run anything was no wait for a slot. */
  private restartWaits(): void {
    for (const name of this.ready.keys()) this.ready.set(name, this.config.backlogSince?.() ?? this.now.wall);
  }

  private tick(): void {
    const { mono, wall } = this.now;
    this.checkLead();
    this.mayClaim = this.leads;
    if (this.pollAt <= mono) {
      this.pollAt = mono + POLL_MS;
      for (const name of this.polled) this.wake(name);
      if (this.leads && (!this.hasSlot || this.config.turns)) this.checkOwners();
    }
    for (let [due] = this.heap; due !== undefined && due.at <= wall; [due] = this.heap) {
      takeEarliest(this.heap);
      if (this.timed.get(due.name) === due.at) this.wake(due.name, !this.deferred.has(due.name));
    }
    for (const [name, job] of this.active)
      if (job.nextDeadline() <= mono) this.drive(name, job, { type: 'tick' });
    let activations = 0;
    for (const name of this.canActivate ? this.listInTurn() : []) {
      if (!this.hasSlot || activations++ === ACTIVATIONS_MAX) return;
      this.activate(name);
    }
  }

  /** The ready names that may take a slot. Each is chosen when the one before it has taken its own. */
  private *listInTurn(): Generator<string> {
    const { turns, quarantine } = this.config;
    for (const name of this.urgent) if (turns?.mayBegin(name) ?? true) yield name;
    for (const oldest = this.ready.keys(); !quarantine?.holdsBacklog?.();) {
      const name = turns ? turns.findNext() : oldest.next().value;
      if (name === undefined) return;
      yield name;
    }
  }

  private activate(name: string): void {
    const wait = this.suspects.get(name) ?? {
      since: this.now.mono,
      waitedSince: this.ready.get(name) ?? this.now.wall,
    };
    this.config.turns?.takeSlot(name);
    this.endWait(name);
    const { plan, self, isUp, delayMs, register } = this.config;
    const job = createJob({
      plan: (record) => plan(record, name),
      self,
      isUp,
      delayMs,
      waitedSince: wait.waitedSince,
      admits: (change) => {
        const isAdmitted = this.admit(name, change, this.now.mono - wait.since);
        if (!isAdmitted) this.suspects.set(name, wait);
        return isAdmitted;
      },
      leads: () => this.mayClaim,
      register: () => register(name),
    });
    this.drive(name, job, { type: 'tick' });
  }

  /** A run stays in quarantine until its result is recorded, because the next one may crash the node at once. */
  private admit(
    name: string,
    { aloneMs, patienceMs = Infinity, claim }: JobChange,
    waitedMs: number,
  ): boolean {
    const { quarantine } = this.config;
    quarantine?.leave(name);
    return (
      aloneMs === undefined ||
      (quarantine?.enter(name, aloneMs, patienceMs - waitedMs, claim?.blocks !== undefined) ?? true)
    );
  }

  private drive(name: string, job: JobMachine, input: JobInput): void {
    try {
      for (const effect of job.step(input, this.now)) {
        this.effects.push({ name, ...effect });
        if (effect.type !== 'write') continue;
        if (effect.isResult && this.config.freesSlotEarly?.()) this.recording.add(name);
        else this.recording.delete(name);
      }
    } catch (error) {
      this.effects.push({ type: 'unreadable', name, error });
    }
    if (!job.isIdle && job.nextDeadline() < Infinity) this.rewriting.add(job);
    else this.rewriting.delete(job);
    if (job.isIdle || this.recording.has(name)) this.config.turns?.freeSlot(name, this.active.has(name));
    if (!job.isIdle) return void this.active.set(name, job);
    this.active.delete(name);
    this.config.quarantine?.leave(name);
    this.recording.delete(name);
    if (this.config.deferMs?.(name) === Infinity) return void this.outdated.delete(name);
    const hasFailed = input.type === 'answered' && !('register' in input.outcome);
    // A leader that lacks the record refuses the write, and then merges the state of this node, whose copy therefore never changes.
    if (input.type === 'answered' && input.outcome.type === 'conflict') this.polled.add(name);
    const hasYielded = this.leads && !this.mayClaim && !hasFailed;
    if (this.outdated.delete(name) || hasYielded) this.markReady(name, this.now.wall);
    else if (job.dueAt !== undefined) this.wakeAt(name, job.dueAt);
    else if (this.leads || hasFailed) this.polled.add(name);
  }

  private wakeAt(name: string, at: number): void {
    if (at === Infinity) return;
    this.timed.set(name, at);
    addTo(this.heap, { at, name });
    // Each replacement of a distant schedule leaves an entry behind.
    if (this.heap.length <= 2 * this.timed.size + ACTIVATIONS_MAX) return;
    this.heap = Array.from(this.timed, ([key, time]) => ({ at: time, name: key }));
    restore(this.heap);
  }
}

/** Creates the scheduler of one method of a node. */
export function createScheduler(config: SchedulerConfig): SchedulerMachine {
  return new Scheduler(config);
}
