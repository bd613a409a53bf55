import { seededRandom } from '../random.js';
import { Interval, Period } from './intervals.js';
import type { CronRecord, StoredRun, JobPlan, RunResult } from './cron-record.js';
import { decide } from './decide.js';
import { emptyRecord } from './record-timing.js';
import { ended } from './run-end.js';
import { reviewAtOf } from './pending-ticks.js';
import { leavingRecord, pausedRecord, scheduledRecord } from './schedule-changes.js';

const timing = (everyMs: number, endAt = 1e12) => ({
  expression: `${everyMs} until ${endAt}`,
  timeZone: 'UTC',
  schedule: new Period(new Interval(everyMs, 0), 0, endAt),
});
const definition = { id: '1', at: null, data: '' };

/** One recurring schedule, and the node that decides about it. */
class Timeline {
  plan: JobPlan;
  record: CronRecord;
  reported = 0;
  aloneMs: number | undefined;

  constructor(rules: Partial<JobPlan> = {}, everyMs = 1e6) {
    this.plan = { ...timing(everyMs), missed: 'each', guarantee: 'atLeastOnce', ...rules };
    this.record = scheduledRecord(undefined, this.plan, definition, -1);
  }

  /** The node of a current run counts as down. */
  claim(now: number): StoredRun | undefined {
    for (;;) {
      const decision = decide(this.plan, this.record, now, { node: 'a', owner: `${now}` }, () => false);
      if (decision.type === 'wait') {
        expect(reviewAtOf(this.record)).toBe(decision.until);
        return undefined;
      }
      expect(reviewAtOf(this.record)).toBeLessThanOrEqual(now);
      this.record = decision.record as CronRecord;
      this.reported += decision.missed?.count ?? 0;
      this.aloneMs = decision.aloneMs;
      if (decision.claim) return decision.claim;
    }
  }

  end(result: RunResult, endedAt: number): void {
    const run = this.record.run as StoredRun;
    const next = ended(this.record, { run, result, error: null, endedAt }, this.plan) as CronRecord;
    // The machine of the job removes a report before it decides again.
    this.record = { ...next, report: undefined };
  }

  change(now: number, next: ReturnType<typeof timing>): void {
    this.record = scheduledRecord(this.record, next, definition, now, this.plan.schedule ?? undefined);
    this.plan = { ...this.plan, ...next };
  }
}

describe('a due tick (C4)', () => {
  it('stays due behind hundreds of others when the end date moves', () => {
    const line = new Timeline({}, 1_000);
    line.change(500_500, timing(1_000, 2e12));
    expect([line.claim(500_600)?.scheduledAt, line.reported]).toEqual([0, 0]);
  });

  it.each([
    ['succeeds once, however its end date moves', [4_000]],
    ['succeeds once or is reported, however its interval changes', [2_000, 4_000, 6_000]],
  ])('%s', (_what, intervals) => {
    for (let seed = 1; seed <= 100; seed++) {
      const random = seededRandom(seed);
      const pick = <Item>(items: readonly Item[]) => items[Math.floor(random() * items.length)] as Item;
      const line = new Timeline({ attempts: 1_000, backoffMs: 0 }, 4_000);
      const [owed, done] = [new Set<number>(), [] as number[]];
      let withdrawn = 0;
      const end = (result: RunResult, now: number) => {
        const { scheduledAt, isReplaced, isStillDue, attempt } = line.record.run as StoredRun;
        if (result === 'done') done.push(scheduledAt);
        // The events cronFailed and cronInterrupted report such a run.
        else if (isReplaced && !isStillDue && (result !== 'notStarted' || attempt > 1)) withdrawn++;
        line.end(result, now);
        if (isReplaced && !isStillDue) line.claim(now);
      };
      for (let now = 0; now <= 60_000; now += 1_000) {
        if (line.plan.schedule?.next(now - 1) === now) owed.add(now);
        if (random() < 0.3) line.change(now, timing(pick(intervals), 1e12 + now));
        else if (line.record.run?.owner) end(pick(['done', 'failed', 'moved', 'notStarted']), now);
        else line.claim(now);
      }
      while (line.record.run?.owner || line.claim(60_000)) end('done', 60_000);
      expect(done.filter((at) => !owed.delete(at))).toEqual([]);
      expect({ seed, left: owed.size }).toEqual({ seed, left: line.reported + withdrawn });
      if (intervals.length === 1) expect(owed.size).toBe(0);
    }
  });

  it('is not repeated if a caller whose clock is behind it moves the end date (C2)', () => {
    const line = new Timeline({}, 4_000);
    line.claim(0);
    line.end('done', 10);
    line.change(-100, timing(4_000, 2e12));
    expect([line.claim(50), line.claim(4_000)?.scheduledAt]).toEqual([undefined, 4_000]);
  });

  it('is reported if a pause begins before its run', () => {
    const line = new Timeline({}, 1_000);
    line.record = pausedRecord(line.record, 1_500, line.plan.schedule ?? undefined);
    expect([line.claim(9_000), line.reported]).toEqual([undefined, 2]);
  });

  it.each([
    [4_000, 0],
    [2_000, 4_000],
  ])('runs after the pause of its handler, although the interval became %d ms', (everyMs, scheduledAt) => {
    const line = new Timeline({}, 4_000);
    line.change(5_000, timing(everyMs, 2e12));
    const held = decide(
      { ...line.plan, isHeld: true },
      { ...line.record, unreported: undefined },
      5_600,
      { node: 'a', owner: 'a' },
      () => false,
    );
    expect([held.type, line.claim(5_600)?.scheduledAt]).toEqual(['wait', scheduledAt]);
  });

  it('is reported if its job was switched off (C12)', () => {
    const line = new Timeline({}, 1_000);
    line.record = { ...emptyRecord(line.plan, -1), disabledAt: 500 };
    expect([line.claim(3_500)?.scheduledAt, line.reported]).toEqual([0, 3]);
  });
});

describe('a threshold (C12)', () => {
  it.each([
    ['that is shorter than the delay leaves all attempts', 250, 0, 0, 5],
    ['that is shorter than a run leaves all attempts', 5_000, 0, 8_000, 5],
    ['that the first retry just misses leaves all attempts', 1_005, 10, 0, 5],
    ['ends the retries that are late', 5_000, 0, 0, 3],
    ['gives no retry to a tick that began just within it', 60_000, 59_500, 0, 1],
  ])('%s', (_what, lateMs, startAt, runMs, attempts) => {
    const line = new Timeline({ lateMs, backoffMs: 1_000 });
    for (let now = startAt; line.claim(now); now = line.record.run?.retryAt ?? now)
      line.end('failed', (now += runMs));
    expect(line.record.history?.[0]?.attempt).toBe(attempts);
  });

  it.each([
    [150_000, 2],
    [190_000, undefined],
  ])('counts from the clean stop that has moved a run, with a takeover at %d ms', (now, attempt) => {
    const [stopped, outlasting] = [new Timeline({ lateMs: 60_000 }), new Timeline({ lateMs: 60_000 })];
    for (const line of [stopped, outlasting]) line.claim(0);
    stopped.end('moved', 120_000);
    outlasting.record = leavingRecord(outlasting.record, '0', 120_000) as CronRecord;
    expect([stopped.claim(now)?.attempt, outlasting.claim(now)?.attempt]).toEqual([attempt, attempt]);
  });
});

it.each([
  [5, [false, false, true, true, true]],
  [2, [false, true]],
])(
  'a run with %d attempts is alone after two crashes, and in its last attempt (C15)',
  (attempts, expected) => {
    const line = new Timeline({ attempts });
    expect(expected.map((_, now) => line.claim(now) && line.aloneMs !== undefined)).toEqual(expected);
  },
);
