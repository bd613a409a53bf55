/**
 * One job on one node. While the node leads, it claims the ticks of the job and runs them, one at a time. It records the result even if
 * another node leads by then. Each write has the condition that the record has not changed since this node read it.
 *
 *   state       tick        done                  conflict    failed     ended
 *   idle        (decide)
 *   deciding                working or (decide)   (decide)    idle
 *   reported                working or (decide)   reported    idle or reporting
 *   reporting   (decide)
 *   working                                                              recording
 *   recording               (decide)              recording   rewriting
 *   rewriting   recording
 *
 * `(decide)` stands for `decideNext()`, which results in `deciding` if something is due, in `recording` if this node must give up a tick,
 * or else in `idle`. A decision or a result that gives up a tick passes through `reported`.
 */
import type { Instant } from '../instant.js';
import { omitErased, runsOfDecision, runsOfEnd, type EndedRun } from './ended-runs.js';
import type { CronRecord, StoredRun, JobChange, JobPlan, RunEnd } from './cron-record.js';
import { decide } from './decide.js';
import { hasPlan } from './record-timing.js';
import { ended } from './run-end.js';
import { definitionOfRun, isClaimed } from './states.js';
import type { JobConfig, JobEffect, JobInput, JobMachine, JobOutcome, JobRegister } from './machine.js';

type State =
  /** Nothing to do until this monotonic time. */
  | { readonly type: 'idle'; readonly until: number; readonly dueAt?: number | undefined }
  /** A quorum has to store the change. */
  | { readonly type: 'deciding'; readonly change: JobChange; readonly runs: readonly EndedRun[] }
  /** The change is stored and reported. A quorum has to store that no other node must report it. */
  | { readonly type: 'reported'; readonly change: JobChange; readonly ownFailure?: JobRegister }
  /** That write has failed for a failure of this node. It is tried again at this monotonic time. */
  | { readonly type: 'reporting'; readonly register: JobRegister; readonly until: number }
  /** `register` contains the claim. `isSeen`: the copy of this node has shown that claim too. */
  | {
      readonly type: 'working';
      readonly run: StoredRun;
      readonly register: JobRegister | undefined;
      readonly isSeen?: boolean;
    }
  /** A quorum has to store how the run ended. */
  | { readonly type: 'recording'; readonly end: RunEnd; readonly register: JobRegister }
  /** The write of the result has failed. It is tried again at this monotonic time. */
  | {
      readonly type: 'rewriting';
      readonly end: RunEnd;
      readonly register: JobRegister;
      readonly until: number;
    };

type Of<Union, Type> = Extract<Union, { readonly type: Type }>;

/** The inputs that matter in each state. */
interface Handled {
  readonly idle: 'tick' | 'changed';
  readonly deciding: 'answered';
  readonly reported: 'answered';
  readonly reporting: 'tick';
  readonly working: 'ended' | 'changed';
  readonly recording: 'answered';
  readonly rewriting: 'tick';
}

type Rules = {
  readonly [Type in State['type']]: {
    readonly [Kind in Handled[Type]]: (state: Of<State, Type>, input: Of<JobInput, Kind>) => State;
  };
};

/** The rules of the current state. Other inputs change nothing. */
type AnyRules = { readonly [Kind in JobInput['type']]?: (state: State, input: JobInput) => State };

/** Maximum time between two readings of the wall clock, which may jump, in milliseconds. */
const CHECK_MS = 1_000;
/** Time between attempts to record a result, in milliseconds. */
const RETRY_MS = 100;
/** For so many milliseconds, a report is left to the node that has recorded it. */
const REPORT_MS = 5_000;
/** The same for a failure whose node is still up. It has emitted the events, and only an outage keeps it from saying so. */
const OWN_REPORT_MS = 60_000;

class Job implements JobMachine {
  private state: State = { type: 'idle', until: 0 };
  private now: Instant = { mono: 0, wall: 0 };
  private effects: JobEffect[] = [];
  private readonly rules: Rules = {
    idle: {
      changed: () => ({ type: 'idle', until: 0 }),
      tick: () => this.decideNext(this.config.register()),
    },
    deciding: { answered: (state, { outcome }) => this.applyDecision(state, outcome) },
    reported: {
      answered: ({ change, ownFailure: register }, { outcome }) =>
        register && outcome.type === 'failed'
          ? { type: 'reporting', register, until: this.now.mono + RETRY_MS }
          : this.closeReport(change, outcome),
    },
    reporting: { tick: ({ register }) => this.decideNext(register) },
    working: {
      changed: (state) => this.abortIfObsolete(state),
      ended: ({ run, register }, input) => {
        const definitionId = register && definitionOfRun(register.record)?.id;
        return this.recordResult({ run, endedAt: this.now.wall, definitionId, ...input }, register);
      },
    },
    recording: { answered: (state, { outcome }) => this.finishRecording(state, outcome) },
    rewriting: { tick: ({ end, register }) => this.recordResult(end, register) },
  };

  /** Since when the record has waited for a slot. It is undefined once a run has begun: a tick that waits for the previous run is late. */
  private waitedSince: number | undefined;

  constructor(private readonly config: JobConfig) {
    this.waitedSince = config.waitedSince;
  }

  get isIdle(): boolean {
    return this.state.type === 'idle';
  }

  get dueAt(): number | undefined {
    return this.state.type === 'idle' ? this.state.dueAt : undefined;
  }

  step(input: JobInput, now: Instant): JobEffect[] {
    const { state } = this;
    this.now = now;
    this.effects = [];
    // The machine remains idle if another version has written a record that this one cannot read, so that a rule throws.
    this.state = { type: 'idle', until: now.mono + CHECK_MS };
    const rules = this.rules[state.type] as AnyRules;
    this.state = rules[input.type]?.(state, input) ?? state;
    return this.effects;
  }

  nextDeadline(): number {
    return 'until' in this.state ? this.state.until : Infinity;
  }

  /** Decides what to do with the record. This node runs nothing now. */
  private decideNext(register: JobRegister | undefined): State {
    const { self, leads, isUp } = this.config;
    const { mono, wall } = this.now;
    const by = self();
    const run = register?.record.run;
    // The node did not get the answer to its claim. Other leaders would wait for the result (C4).
    if (run?.owner === by.owner)
      return this.recordResult({ run, result: 'notStarted', error: null, endedAt: wall }, register);
    // The node that has run a failed attempt emits its events itself.
    if (register && this.hasOwnFailure(register.record)) {
      const { report: _made, ...record } = register.record;
      this.write(record, register, true);
      return { type: 'reported', change: { type: 'write', record }, ownFailure: register };
    }
    if (!leads()) return { type: 'idle', until: mono + CHECK_MS };
    const plan = this.planOf(register);
    if (plan === undefined) return { type: 'idle', until: mono + CHECK_MS, dueAt: Infinity };
    const delayMs = this.config.delayMs?.(register?.record) ?? 0;
    if (delayMs === Infinity) return { type: 'idle', until: mono + CHECK_MS };
    if (register?.record.report) {
      const { owner, at, ...report } = register.record.report;
      const isKept = report.failed && report.interrupted?.owner === owner && isUp(owner, report.interrupted);
      if (owner !== by.owner && Math.abs(wall - at) < (isKept ? OWN_REPORT_MS : REPORT_MS))
        return { type: 'idle', until: mono + CHECK_MS };
      return this.propose({ type: 'write', record: register.record, ...report }, register, by.owner);
    }
    // Nodes with different expressions would keep rewriting the record.
    if (delayMs > 0 && !(register && hasPlan(register.record, plan)))
      return { type: 'idle', until: mono + CHECK_MS };
    const earlier = delayMs > 0 ? decide(plan, register?.record, wall - delayMs, by, isUp) : undefined;
    const decision =
      earlier?.type === 'wait' ? earlier : decide(plan, register?.record, wall, by, isUp, this.waitedSince);
    if (decision.type === 'wait') {
      const dueAt = decision.until + delayMs;
      const until = mono + Math.min(Math.max(0, dueAt - wall), CHECK_MS);
      // The node of a run may go down.
      return { type: 'idle', until, dueAt: isClaimed(run) ? undefined : dueAt };
    }
    if (this.config.admits?.(decision) === false) return { type: 'idle', until: mono + CHECK_MS };
    return this.propose(decision, register, by.owner);
  }

  /** An interruption with a claim needs no note: if that claim is not used, the next one reports it. */
  private propose(change: JobChange, register: JobRegister | undefined, owner: string): State {
    const { record, missed, interrupted, failed, claim } = change;
    const lost = missed ? { missed } : interrupted && !claim && { interrupted, ...(failed && { failed }) };
    const runs = runsOfDecision(register?.record, change, change.interrupted && this.planOf(register));
    this.write(
      record && lost ? { ...record, report: { ...lost, owner, at: this.now.wall } } : record,
      register,
      false,
      runs,
    );
    return { type: 'deciding', change, runs };
  }

  private applyDecision({ change, runs }: Of<State, 'deciding'>, outcome: JobOutcome): State {
    if (outcome.type === 'conflict') return this.decideNext(outcome.register);
    if (outcome.type !== 'done') return { type: 'idle', until: this.now.mono + CHECK_MS };
    this.effects.push({ type: 'decided', change, runs });
    return outcome.register?.record.report
      ? this.closeReport(change, outcome)
      : this.beginRun(change, outcome.register);
  }

  /** If this write fails, the report is made again. A second report does less harm than none (C4). */
  private closeReport(change: JobChange, outcome: JobOutcome): State {
    if (!('register' in outcome)) return { type: 'idle', until: this.now.mono + CHECK_MS };
    const { register } = outcome;
    if (register === undefined) return this.decideNext(register);
    const { report, ...record } = register.record;
    const { owner } = this.config.self();
    if (report?.owner === owner && !this.hasOwnFailure(register.record)) {
      this.write(record, register, false);
      return { type: 'reported', change };
    }
    const hasClaim = outcome.type === 'done' && record.run?.owner === owner;
    return hasClaim ? this.beginRun(change, register) : this.decideNext(register);
  }

  private hasOwnFailure({ report }: CronRecord): boolean {
    return report?.failed !== undefined && report.interrupted?.owner === this.config.self().owner;
  }

  private beginRun({ claim: run }: JobChange, register: JobRegister | undefined): State {
    if (run === undefined || register === undefined) return this.decideNext(register);
    this.waitedSince = undefined;
    this.effects.push({ type: 'run', run, record: register.record, revision: register.revision });
    return { type: 'working', run, register };
  }

  /** Aborts the run if it was cancelled, taken over or completed elsewhere. The copy of this node may be older than the claim. */
  private abortIfObsolete(state: Of<State, 'working'>): State {
    // An unreadable record must not end the state.
    this.state = state;
    const [known, claimed] = [this.config.register()?.record, state.register?.record];
    if (known === undefined || claimed === undefined) return state;
    const isOwn = known.run?.owner === state.run.owner && known.run.startedAt === state.run.startedAt;
    // An engine that has lost the claim lets another node claim the tick with the same token.
    const hasTwin =
      state.isSeen && !isOwn && isClaimed(known.run) && known.run.startedAt > state.run.startedAt;
    if (isOwn && (known.isCancelled || known.run?.isCancelled))
      this.effects.push({ type: 'abort', reason: 'cancelled' });
    else if (isOwn && known.run?.doneBy) this.effects.push({ type: 'abort', reason: 'done' });
    else if (
      definitionOfRun(known)?.id === definitionOfRun(claimed)?.id &&
      (hasTwin || (known.token ?? 0) > (claimed.token ?? 0))
    )
      this.effects.push({ type: 'abort', reason: 'takenOver' });
    return isOwn && !state.isSeen ? { ...state, isSeen: true } : state;
  }

  private planOf(register: JobRegister | undefined): JobPlan | undefined {
    const { plan } = this.config;
    return typeof plan === 'function' ? plan(register?.record) : plan;
  }

  /** Writes the result of the run. Another node may have recorded the run as interrupted by then. */
  private recordResult(end: RunEnd, register: JobRegister | undefined): State {
    const plan = register && this.planOf(register);
    const record = register && ended(register.record, end, plan);
    const runs = runsOfEnd(register?.record, end, record, plan);
    if (record === undefined && runs.length > 0) this.effects.push({ type: 'outdated', runs });
    if (register === undefined || record === undefined) return this.decideNext(register);
    this.write(record, register, true, runs);
    return { type: 'recording', end, register };
  }

  private finishRecording({ end, register }: Of<State, 'recording'>, outcome: JobOutcome): State {
    if (outcome.type === 'done') return this.decideNext(outcome.register);
    if (outcome.type === 'conflict') return this.recordResult(end, outcome.register);
    const { mono } = this.now;
    if (outcome.type === 'left') return { type: 'idle', until: mono + CHECK_MS };
    return { type: 'rewriting', end, register, until: mono + RETRY_MS };
  }

  private write(
    record: CronRecord | null,
    register: JobRegister | undefined,
    isResult: boolean,
    runs: readonly EndedRun[] = [],
  ): void {
    this.effects.push({
      type: 'write',
      record,
      revision: register?.revision,
      isResult,
      runs: omitErased(register?.record, runs),
    });
  }
}

/** Creates one job of a node. */
export function createJob(config: JobConfig): JobMachine {
  return new Job(config);
}
