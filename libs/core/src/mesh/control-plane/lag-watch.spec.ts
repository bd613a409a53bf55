import { BEAT_MS, CHECK_MS, LagWatch } from './lag-watch.js';
import { LeaseCell } from './lease-cell.js';

describe('LagWatch in a worker', () => {
  let cell: LeaseCell;
  let watch: LagWatch;
  let now: number;

  beforeEach(() => {
    cell = new LeaseCell();
    watch = new LagWatch(cell);
    now = 0;
    watch.begin(now);
  });

  /** Checks at each deadline until `end`, and returns the reported lags. */
  function runUntil(end: number, mainThread: 'running' | 'blocked'): number[] {
    const reported: number[] = [];
    while (watch.nextDeadline() <= end) {
      now = watch.nextDeadline();
      if (mainThread === 'running') cell.heartbeat(now - (now % BEAT_MS));
      const lag = watch.check(now);
      if (lag !== undefined) reported.push(lag);
    }
    return reported;
  }

  it('reports nothing while heartbeats arrive', () => {
    expect(runUntil(10_000, 'running')).toEqual([]);
    expect(watch.lagMs()).toBe(0);
  });

  it('needs no timer if the thread wakes up for a probe every 500 ms', () => {
    for (now = 499; now < 10_000; now += 500) {
      expect(watch.nextDeadline()).toBeGreaterThan(now);
      cell.heartbeat(now - (now % BEAT_MS));
      expect(watch.check(now)).toBeUndefined();
    }
  });

  it('reports a growing lag in steps of 200 ms, and its end (L8)', () => {
    expect(runUntil(1_600, 'blocked')).toEqual([350, 550, 750, 950, 1_150, 1_350]);
    expect(runUntil(1_800, 'running')).toEqual([0]);
    expect(watch.lagMs()).toBe(0);
  });

  it('does not count a pause of its own thread', () => {
    runUntil(3_000, 'running');
    // The whole process was paused for 10 s: no heartbeat and no check.
    expect(watch.check(now + 10_000)).toBeUndefined();
    expect(watch.lagMs()).toBe(0);
  });

  it('reports a blocked main thread although its own checks are always late', () => {
    for (let check = 0; check < 8; check++) watch.check(watch.nextDeadline() + CHECK_MS);
    expect(watch.lagMs()).toBeGreaterThan(1_000);
  });
});

describe('LagWatch on the main thread', () => {
  it('reports the delay of its own check as the lag', () => {
    const watch = new LagWatch();
    watch.begin(0);
    expect(watch.check(205)).toBeUndefined();
    expect(watch.check(3_405)).toBe(3_000);
    expect(watch.check(3_610)).toBe(0);
  });
});
