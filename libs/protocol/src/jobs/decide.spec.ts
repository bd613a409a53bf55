import type { CronRecord, StoredRun, JobPlan, RunResult } from './cron-record.js';
import { decide } from './decide.js';
import { failuresOf, historyOf } from './past-runs.js';
import { emptyRecord } from './record-timing.js';
import { ended } from './run-end.js';
import { Schedule } from './cron-instants.js';

const MINUTE = 60_000;
const START = Date.parse('2026-01-01T00:00Z');
const by = { node: 'a', owner: '1' };

/** Due whenever so many minutes have passed. */
function every(minutes: number): Schedule {
  const ms = minutes * MINUTE;
  const next = (after: number): number => (Math.floor(after / ms) + 1) * ms;
  return new Schedule({ isHourly: true, next }, () => 0);
}

function planOf(options: Partial<JobPlan> = {}): JobPlan {
  const expression = '* * * * *';
  const schedule = every(1);
  return { expression, timeZone: 'UTC', missed: 'once', guarantee: 'atLeastOnce', schedule, ...options };
}

/** One job whose leader makes a decision at each call. Times are minutes after the start. */
class Job {
  record: CronRecord | undefined;
  isOwnerUp = true;
  readonly events: string[] = [];

  constructor(readonly plan = planOf()) {
    this.at(0);
  }

  /** An operator changes the record. */
  set(change: Partial<CronRecord>): void {
    this.record = { ...(this.record ?? emptyRecord(this.plan, START)), ...change };
  }

  /** Claims and ends all runs that are due. Returns them as `minute+missed`. */
  at(minute: number): string[] {
    const runs: string[] = [];
    for (let run = this.claim(minute); run !== undefined; run = this.claim(minute)) {
      runs.push(`${(run.scheduledAt - START) / MINUTE}+${run.missed}`);
      this.end(run, 'done');
    }
    return runs;
  }

  claim(minute: number): StoredRun | undefined {
    for (;;) {
      const now = START + minute * MINUTE;
      const decision = decide(this.plan, this.record, now, by, () => this.isOwnerUp);
      if (decision.type === 'wait') return undefined;
      this.record = decision.record ?? undefined;
      if (decision.missed) this.events.push(`missed ${decision.missed.count}`);
      if (decision.interrupted) this.events.push(`interrupted ${decision.interrupted.attempt}`);
      if (decision.claim) return decision.claim;
    }
  }

  end(run: StoredRun, result: RunResult): void {
    this.record =
      this.record && (ended(this.record, { run, result, error: null, endedAt: START }) ?? this.record);
  }
}

describe('the ticks of a job', () => {
  it('run once each, in order', () => {
    const job = new Job();
    expect([0.5, 1, 1.5, 2, 2.1].map((minute) => job.at(minute))).toEqual([[], ['1+0'], [], ['2+0'], []]);
  });

  it('do not run again after the clock was set back (C2)', () => {
    const job = new Job();
    expect([job.at(5), job.at(3), job.at(5), job.at(6)]).toEqual([['5+4'], [], [], ['6+0']]);
  });

  it('continue after a clock was wrong by more than a day', () => {
    const job = new Job();
    job.at(5_000);
    expect([job.at(10), job.at(11)]).toEqual([[], ['11+0']]);
  });

  it.each([
    ['once', ['5+4'], ['missed 4']],
    ['each', ['1+0', '2+0', '3+0', '4+0', '5+0'], []],
    ['skip', [], ['missed 5']],
  ] as const)('that were missed run as the option says: %s (C4)', (missed, runs, events) => {
    const job = new Job(planOf({ missed }));
    expect([job.at(5.5), job.at(6)]).toEqual([runs, ['6+0']]);
    expect(job.events).toEqual(events);
  });

  it('are not replaced by the next run with skip (C4)', () => {
    const job = new Job(planOf({ missed: 'skip' }));
    expect([job.at(5), job.events]).toEqual([['5+0'], ['missed 4']]);
  });

  it('do not run if they are older than their threshold', () => {
    const schedule = every(1_440);
    const day = 1_440;
    const job = new Job(planOf({ expression: '0 0 * * *', schedule, missed: 'each', lateMs: 86_400_000 }));
    expect(job.at(3.5 * day)).toEqual([`${3 * day}+0`]);
    expect(job.events).toEqual(['missed 2']);
  });

  it('begin after the current time if the schedule was changed', () => {
    const job = new Job();
    const schedule = every(2);
    const changed = Object.assign(new Job(planOf({ expression: '*/2 * * * *', schedule })), {
      record: job.record,
    });
    expect([changed.at(3), changed.at(4)]).toEqual([[], ['4+0']]);
  });
});

describe('a run', () => {
  it('prevents other runs of the job while its node is up', () => {
    const job = new Job();
    const run = job.claim(1) as StoredRun;
    expect(job.claim(3)).toBeUndefined();
    job.end(run, 'failed');
    expect(job.record?.last).toMatchObject({ result: 'failed', scheduledAt: START + MINUTE });
    expect(job.at(3)).toEqual(['3+1']);
  });

  it('is repeated if its node is down (C3)', () => {
    const job = new Job();
    const run = job.claim(1) as StoredRun;
    job.isOwnerUp = false;
    const next = job.claim(1) as StoredRun;
    expect(next).toMatchObject({ scheduledAt: run.scheduledAt, attempt: 2 });
    expect(job.events).toEqual(['interrupted 1']);
    // The result of the first run arrives late.
    job.end(run, 'done');
    expect(job.record?.run).toEqual({ ...next, doneBy: { node: 'a', endedAt: expect.any(Number) } });
    expect(job.claim(1)).toBeUndefined();
    expect(job.record).toMatchObject({ run: null, last: { result: 'done' }, failures: 0 });
  });

  it('is not repeated with atMostOnce (C3)', () => {
    const job = new Job(planOf({ guarantee: 'atMostOnce' }));
    job.claim(1);
    job.isOwnerUp = false;
    expect(job.claim(1)).toBeUndefined();
    expect(job.record?.last?.result).toBe('interrupted');
    expect(job.at(2)).toEqual(['2+0']);
  });

  it('does not count as an attempt if it did not start', () => {
    const job = new Job(planOf({ guarantee: 'atMostOnce' }));
    job.end(job.claim(1) as StoredRun, 'notStarted');
    expect(job.claim(1)).toMatchObject({ attempt: 1 });
    expect(job.events).toEqual([]);
  });

  it('does not begin late with skip if it did not start (C4)', () => {
    const job = new Job(planOf({ missed: 'skip' }));
    job.end(job.claim(1) as StoredRun, 'notStarted');
    expect([job.claim(3.5), job.events]).toEqual([undefined, ['missed 1', 'missed 2']]);
  });

  it('is not repeated during a pause, because it may have crashed its node, but after it (C3)', () => {
    const job = new Job();
    job.claim(1);
    job.isOwnerUp = false;
    job.set({ isPaused: true });
    expect(job.claim(1)).toBeUndefined();
    job.set({ isPaused: false });
    expect(job.claim(2)).toMatchObject({ scheduledAt: START + MINUTE, attempt: 2 });
  });

  it('that was requested during a pause begins, and crashes only one node', () => {
    const job = new Job();
    job.set({ isPaused: true, askedAt: START + MINUTE });
    job.end(job.claim(1) as StoredRun, 'notStarted');
    expect(job.claim(1)).toMatchObject({ isManual: true, attempt: 1 });
    job.isOwnerUp = false;
    expect(job.claim(1)).toBeUndefined();
    job.set({ askedAt: START + 2 * MINUTE });
    expect(job.claim(2)).toMatchObject({ isManual: true, attempt: 2 });
  });

  it.each([
    ['repeats no tick after a small step of the clock', 5, []],
    ['brings the job back after a clock that was far ahead', 15, ['1+0']],
  ])('that is manual %s', (_what, ahead, runs) => {
    const job = new Job();
    job.at(ahead);
    job.set({ askedAt: START + 0.5 * MINUTE });
    expect([job.at(0.5), job.at(1)]).toEqual([['0.5+0'], runs]);
  });

  it('can be started manually while the job is paused, which does not change the schedule', () => {
    const job = new Job();
    job.record = { ...emptyRecord(job.plan, START), isPaused: true, askedAt: START + 1.5 * MINUTE };
    expect([job.at(1.6), job.at(2)]).toEqual([['1.5+0'], []]);
    expect(job.record.upTo).toBe(START);
  });
});

it('a tick that crashes each node is given up, and the job goes on (C7)', () => {
  const job = new Job();
  job.isOwnerUp = false;
  expect(Array.from({ length: 6 }, () => job.claim(1)?.attempt)).toEqual([1, 2, 3, 4, 5, undefined]);
  expect(job.record).toMatchObject({ failures: 5, last: { result: 'interrupted' } });
  expect(job.at(2)).toEqual(['2+0']);
});

it('a tick beyond the threshold is missed', () => {
  const job = new Job(planOf({ lateMs: 10_000 }));
  expect([job.at(1.1), job.at(2.5), job.events]).toEqual([['1+0'], [], ['missed 1']]);
});

it('a record of version 0.1 keeps its run, its last result and its count', () => {
  const job = new Job();
  const last = { scheduledAt: 1, endedAt: 2, node: 'old', result: 'failed', error: 'no' } as const;
  const run = {
    scheduledAt: START,
    isManual: false,
    missed: 2,
    attempt: 1,
    node: 'old',
    owner: null,
    startedAt: START,
  };
  job.record = {
    plan: '* * * * * UTC',
    upTo: START,
    isPaused: false,
    askedAt: null,
    run,
    last,
    succeededAt: null,
    missed: 7,
  };
  expect(failuresOf(job.record)).toBe(1);
  expect(job.at(1)).toEqual(['0+2', '1+0']);
  expect(historyOf(job.record)).toMatchObject([{ attempt: 1 }, { attempt: 2 }, last]);
  expect(job.record.missed).toBe(7);
});

it('a node whose clock is behind does not repeat the tick of a schedule early (Q3)', () => {
  const job = new Job(planOf({ schedule: null }));
  const at = START + 2 * MINUTE;
  job.set({ nextAt: at, definition: { id: '1', at, data: '' } });
  job.isOwnerUp = false;
  expect([2, 1, 2].map((minute) => job.claim(minute)?.attempt)).toEqual([1, undefined, 2]);
});
