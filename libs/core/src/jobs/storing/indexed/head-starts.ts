/**
 * A call with `if: 'absent'` that keeps a waiting schedule holds it until its commit, so the run sees what the transaction wrote (Q14).
 * Transactions that overlap would hold it for ever. So when it is overdue, further calls stand back until it has run. Such a time, in which
 * the runner goes first, is a head start. All nodes derive it from the due time, and need no message. It only delays calls, so a wrong
 * one costs no safety.
 */
import { waitingSinceOf, isClaimed, type CronRecord } from '@nest-cluster/protocol';
import type { ScheduleTransaction } from '../../../backend/schedule-index.js';
import { holdsWithin, within } from '../../../support/with-timeout.js';
import { decoded } from '../keys-and-encoding.js';
import type { IndexRequests } from './index-requests.js';
import { BAYS_END } from './keys/bays.js';
import { storedOf } from './rows.js';

/** Head starts begin so long after the due time, and then at the multiples of `every`. In milliseconds. */
const HEAD_START_MS = { starts: [1_000, 4_000, 8_000], every: 16_000, length: 2_000 };
/** A runner that leaves a free schedule for this time is full, paused or absent. In milliseconds. */
const CLAIM_MS = 500;
/** Without an answer in this time, the calls that stand back may occupy all connections of a pooler. In milliseconds. */
const ANSWER_MS = 500;
const LOOK_MS = 50;
/** The number of schedules that are remembered, and of the transactions for each. */
const KEPT_MAX = 1_000;
const HOLDERS_MAX = 100;

interface Kept {
  readonly id: string;
  readonly dueAt: number;
  /** The ids of the last transactions that have kept the schedule. */
  readonly holders: (string | undefined)[];
  /** The time by which the last head start for this schedule ends. */
  headStartUntil: number;
}

export class HeadStarts {
  private readonly kept = new Map<string, Kept>();
  private readonly current = new Set<Kept>();

  /** `wake` asks the runner of a handler to read its schedules. */
  constructor(
    private readonly requests: IndexRequests,
    private readonly now: () => number,
    private readonly parksRows: (handler: string) => boolean,
    private readonly wake: (handler: string) => void,
  ) {}

  /** Notes that a call has kept this record. The record is undefined if the call has made a new schedule. */
  noteCall(id: string, record: CronRecord | undefined, transactionId: string | undefined): void {
    const known = this.kept.get(id);
    this.kept.delete(id);
    if (record === undefined || isClaimed(record.run)) return;
    const kept =
      known?.dueAt === waitingSinceOf(record)
        ? known
        : { id, dueAt: waitingSinceOf(record), holders: [], headStartUntil: 0 };
    if (kept.holders.push(transactionId) > HOLDERS_MAX) kept.holders.shift();
    const [oldest = id] = this.kept.set(id, kept).keys();
    if (this.kept.size > KEPT_MAX) this.kept.delete(oldest);
  }

  /** A call for this schedule would have to stand back. */
  isRunnerFirst(id: string): boolean {
    const kept = this.kept.get(id);
    return kept !== undefined && (this.current.has(kept) || this.isHeadStartDue(kept));
  }

  /** Resolves when the runner has had its chance to claim the schedule. Returns false if the call need not wait. */
  standBack(id: string, access: ScheduleTransaction): Promise<void> | false {
    const kept = this.kept.get(id);
    if (kept === undefined) return false;
    if (this.isHeadStartDue(kept) && !this.current.has(kept)) {
      kept.headStartUntil = endOfHeadStart(kept.dueAt, this.now());
      this.current.add(kept);
      // The regular reads report an engine that fails.
      void this.watchRunner(kept)
        .catch(() => undefined)
        .finally(() => this.current.delete(kept));
    }
    return this.current.has(kept) && this.awaitRunner(kept, access);
  }

  private isHeadStartDue({ dueAt, headStartUntil }: Kept): boolean {
    return endOfHeadStart(dueAt, this.now()) > Math.max(this.now(), headStartUntil);
  }

  private async awaitRunner(kept: Kept, access: ScheduleTransaction): Promise<void> {
    await access.identify?.();
    // The runner waits for the end of such a transaction.
    const isAwaited = (): boolean =>
      [...this.current].some(({ holders }) => holders.includes(access.transactionId));
    const { runtime, timeoutMs } = this.requests.settings;
    const waitMs = Math.min(kept.headStartUntil - this.now(), timeoutMs / 2);
    await holdsWithin(waitMs, () => !this.current.has(kept) || isAwaited(), runtime);
  }

  /** Resolves when the schedule has run, or when it waits for something else than transactions. */
  private async watchRunner(kept: Kept): Promise<void> {
    const { requests } = this;
    const inTime = <Answer>(answer: Promise<Answer>): Promise<Answer> =>
      within(ANSWER_MS, answer, () => new Error('no answer'), requests.settings.runtime);
    const handler = kept.id.slice(0, kept.id.indexOf('/'));
    // The backlog of another key does not keep the runner from this schedule.
    const unparked = this.parksRows(handler) && { after: BAYS_END };
    const query = { handler, state: 'waiting', ...unparked, until: Math.ceil(kept.dueAt), limit: 1 } as const;
    for (let freeSince = Infinity; this.now() < kept.headStartUntil;) {
      const record = decoded(storedOf(await inTime(requests.read(kept.id))))?.record;
      if (record === undefined) return;
      if (!isClaimed(record.run)) {
        if (waitingSinceOf(record) !== kept.dueAt) return;
        const [[first] = []] = await inTime(requests.ask((index, signal) => index.due([query], signal)));
        freeSince = first ? Math.min(freeSince, this.now()) : Infinity;
        const isBacklog = first !== undefined && !this.kept.has(first.id);
        if (isBacklog || this.now() > freeSince + CLAIM_MS) return;
        if (first) this.wake(handler);
      }
      await new Promise<void>((resolve) => requests.settings.runtime.background(LOOK_MS, resolve));
    }
  }
}

/** The end of the last head start that has begun. */
function endOfHeadStart(due: number, now: number): number {
  const { starts, every, length } = HEAD_START_MS;
  const age = now - due;
  const start = age >= every ? Math.floor(age / every) * every : starts.findLast((each) => each <= age);
  return start === undefined ? 0 : due + start + length;
}
