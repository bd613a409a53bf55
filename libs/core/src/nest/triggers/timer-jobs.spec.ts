import type { JobOffer, JobPlan } from '@nest-cluster/protocol';
import { Subject } from 'rxjs';
import type { TimerState } from '../crons/running/job-parts.js';
import { keyOf } from '../crons/storing/keys-and-encoding.js';
import { TimerJobs, type Timer } from './timer-jobs.js';

/** Returns until when a node skips the ticks, if its term begins at 10 s and another node tells it this `doneUntil` at 20 s. */
function findSkipped(doneUntil: number, leads: boolean): number | undefined {
  let [now, offers]: [number, Partial<JobOffer>[]] = [10_000, []];
  let state: TimerState | undefined;
  const changes = new Subject<string>();
  const parts = [
    { all: new Map(), add: ({ timer }: { timer: TimerState }) => (state = timer) },
    { subscribe: (listener: (key: string) => void) => changes.subscribe(listener), offersOf: () => offers },
    { changes: new Subject(), findOfferer: () => undefined, measureSinceFormer: () => Infinity },
    { timed: new Set(), holdsTicks: () => false },
    { findStart: () => Infinity },
    { now: () => now, measureLead: () => 0 },
    { subscribe: () => undefined },
    { mono: () => now, wall: () => now, turnEnd: () => undefined },
  ] as unknown as ConstructorParameters<typeof TimerJobs>;
  new TimerJobs(...parts).add({
    name: 'tick',
    label: 'tick()',
    election: { isLeader: () => leads, token: 1, leader: null } as unknown as Timer['election'],
    expression: '* * * * * *',
    timeZone: 'UTC',
    since: now,
    isActive: () => true,
    call: () => undefined,
  });
  [now, offers] = [20_000, [{ doneUntil }]];
  changes.next(keyOf('tick'));
  return state?.adjustPlan({} as JobPlan, undefined)?.skipsUntil;
}

describe('L15: after a leader that has recorded no ticks', () => {
  it('a leader skips the ticks that another node knows as done', () => {
    expect(findSkipped(9_000, true)).toBe(9_000);
  });

  it('a leader skips no tick of its own term, however late another node has noticed the change', () => {
    expect(findSkipped(15_000, true)).toBe(10_000);
  });

  it('a follower takes that time as it is told', () => {
    expect(findSkipped(15_000, false)).toBe(15_000);
  });
});
