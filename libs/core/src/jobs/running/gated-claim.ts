/**
 * The claim of a run whose method waits for its lock or rate limit (C16). The record may change during that wait, and the node may crash.
 * A last attempt therefore notes its wait in the record, and removes the note before its method begins. Other attempts save those writes.
 */
import {
  isLastCrash,
  isRescheduledAhead,
  isSameClaim,
  withWaitNote,
  isFirstAttempt,
  type CronRecord,
  type JobRegister,
  type KeyTurns,
  type SchedulerEffect,
} from '@nest-cluster/protocol';
import { repeatOnConflict } from '../../support/repeat-on-conflict.js';
import type { Cancel } from '../../support/runtime.js';
import type { Gate } from '../../methods/method-gate.js';
import { pauseKeyOf } from '../storing/keys-and-encoding.js';
import type { JobMethod, JobParts } from './job-parts.js';
import { findWaitStart, planLongWait } from './refusals.js';
import type { WaitingRuns } from './waiting-runs.js';
import { isHandler } from '../declaring/job-options.js';

/** A shorter wait is not noted, in milliseconds. It may be just the request for a lock that is free. */
const NOTE_MS = 250;
/** For so many milliseconds after a longer wait, the runs of its method note theirs at once. */
const CONTENDED_MS = 5_000;
const CONFLICTS_MAX = 10;
/** A shorter wait at a gate may be only the way to the engine, in milliseconds. */
const KEYED_WAIT_MS = 100;

export class GatedClaim {
  /** The last gate is a rate limit that the other runs of this `concurrencyKey` have asked too. */
  sharesLimit = false;
  private timer: Cancel | undefined;
  /** Resolves with the register that has the note, or with undefined if the write has failed. */
  private note: Promise<JobRegister | undefined> | undefined;
  /** What `confirmClaim` has just learned. */
  private current: { readonly record: CronRecord; readonly isHandlerPaused: boolean | undefined } | undefined;
  private gates = 0;
  private keyedSince = Infinity;
  /** `run()` lets a retry begin during a pause. */
  private readonly ignoresPause: boolean;

  constructor(
    private readonly method: JobMethod,
    private readonly parts: Pick<JobParts, 'records' | 'runtime' | 'clock'>,
    private readonly waiting: WaitingRuns,
    private readonly claimed: Extract<SchedulerEffect, { readonly type: 'run' }>,
    private readonly turns: KeyTurns | undefined,
  ) {
    this.ignoresPause = claimed.record.isPaused || this.isHandlerPaused;
  }

  private get isHandlerPaused(): boolean {
    return this.parts.records.isHeld(this.method.key);
  }

  /** Returns the time that replaces the default `waitMs` of the decorator, if there is one. */
  beginWait(gate: Gate): number | undefined {
    const { method, waiting, turns } = this;
    const { name: key, run } = this.claimed;
    const isFirstGate = this.gates++ === 0;
    this.sharesLimit =
      gate.limitKey !== undefined && turns?.noteLimit(key, this.gates, gate.limitKey) === true;
    if (gate.hasOwnKey) this.keyedSince = this.parts.clock.now();
    if (isLastCrash(method.rules, run)) this.planNote();
    // At a later gate the run may hold a lock. Where the keys differ, half of the slots stay open to the other keys.
    if (!isFirstGate || (gate.hasOwnKey && 2 * (waiting.long.size + 1) > method.concurrency))
      return undefined;
    const waitMs = planLongWait(gate, run, method.rules);
    if (waitMs === undefined) return undefined;
    waiting.long.add(key);
    waiting.noteWait(key, findWaitStart(run), run.startedAt + waitMs);
    return waitMs;
  }

  /**
   * Removes the note. The holder of a lock that `wasTaken` may have changed the record just before its release, so that is read too.
   * Resolves with false if the method must not begin. Undefined if no request is needed.
   */
  confirmClaim(wasTaken: boolean): Promise<boolean> | undefined {
    const { note, method } = this;
    const { records } = this.parts;
    const { name: key, run } = this.claimed;
    if (this.waiting.long.has(key)) this.waiting.endWait(key);
    this.endWait();
    this.note = this.current = undefined;
    if (!note && !wasTaken) return undefined;
    return Promise.all([
      note?.then((noted) => noted && this.writeNote(false, noted)) ?? records.readCurrent(key),
      wasTaken && isHandler(method) ? records.readCurrent(pauseKeyOf(method.key)) : undefined,
    ]).then(
      ([register, pause]) => {
        if (wasTaken)
          this.current = register && { record: register.record, isHandlerPaused: pause?.record.isPaused };
        return isSameClaim(register?.record.run, run);
      },
      () => false,
    );
  }

  /** Why the run ends if a call has cancelled or paused its work since the claim, or has set it to a later time. Otherwise undefined. */
  findWithdrawal(): 'tickWithdrawn' | 'withdrawn' | undefined {
    const { name: key, run, record } = this.claimed;
    const copy = this.current?.record ?? this.parts.records.readable(key);
    // The copy of this node may be older than the claim.
    const known = copy && isSameClaim(copy.run, run) ? copy : record;
    if (known.isCancelled || known.run?.isCancelled) return 'withdrawn';
    if (run.isManual || known.askedAt !== null) return undefined;
    const isPaused =
      !this.ignoresPause && (known.isPaused || (this.current?.isHandlerPaused ?? this.isHandlerPaused));
    if (!isPaused && !isRescheduledAhead(record, known, this.parts.clock.now())) return undefined;
    // A first attempt becomes a due tick again, to which `missed` and `threshold` apply. A later one becomes a retry that waits.
    return isFirstAttempt(run) ? 'tickWithdrawn' : 'withdrawn';
  }

  endWait(): void {
    const now = this.parts.clock.now();
    if (now > this.keyedSince + KEYED_WAIT_MS) this.waiting.noteKeyedWait(now);
    this.keyedSince = Infinity;
    this.timer?.();
    this.timer = undefined;
    this.waiting.long.delete(this.claimed.name);
  }

  private planNote(): void {
    const { runtime } = this.parts;
    if (runtime.mono() < this.waiting.contendedUntil) this.note ??= this.writeNote(true);
    this.timer ??= runtime.background(NOTE_MS, () => {
      this.waiting.contendedUntil = runtime.mono() + CONTENDED_MS;
      this.note ??= this.writeNote(true);
    });
  }

  /** Resolves with undefined if the claim is over, or if the outcome is unknown. */
  private async writeNote(isWaiting: boolean, known?: JobRegister): Promise<JobRegister | undefined> {
    const { name: key, run, record, revision } = this.claimed;
    const first = known ?? { record, revision };
    const last = await repeatOnConflict<JobRegister | undefined>(CONFLICTS_MAX, first, (current) => {
      const next = current && withWaitNote(current.record, run, isWaiting);
      // The run is postponed after an error. If the error lasts, the next claim reports it.
      return next && this.parts.records.write(key, next, current.revision, 'claim').catch(() => undefined);
    });
    return last?.type === 'done' ? last.register : undefined;
  }
}
