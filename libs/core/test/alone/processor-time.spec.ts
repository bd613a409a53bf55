/** What a leader computes often costs little processor time. */
import { scheduleOf } from '../../src/jobs/timing/cron-expression.js';
import { LeaseCell } from '../../src/mesh/control-plane/lease-cell.js';
import { monotonicMs, wallMs } from '../../src/support/clock.js';
import { cpuMsOf } from '../../src/support/cpu-time.fixture.js';

it('the instants of jobs are found so fast that a leader keeps its lease if many jobs have missed many ticks (C4)', () => {
  const schedules = Array.from({ length: 200 }, () => scheduleOf('* * * * *', 'Europe/Warsaw'));
  const start = Date.parse('2026-01-01T00:00Z');
  const end = start + 3 * 3_600_000;
  const cpuMs = cpuMsOf(() => {
    for (const schedule of schedules) {
      expect(schedule.last(schedule.next(start), end)).toBe(end);
      expect(schedule.count(start, end, 100)).toBe(100);
    }
  });
  expect(cpuMs).toBeLessThan(3_000);
});

it('a LeaseCell costs little more to read than the clocks (L2)', () => {
  const cell = new LeaseCell();
  cell.set({ until: monotonicMs() + 60_000, wallUntil: wallMs() + 60_000, token: 1 });
  const rounds = 100_000;
  const cost = (read: () => number): number =>
    cpuMsOf(() => {
      for (let round = 0; round < rounds; round++) if (read() === 0) throw new Error('the lease has ended');
    });
  const clocks = (): number => monotonicMs() + wallMs();
  const lease = (): number => cell.until();
  cost(clocks);
  cost(lease);
  // About 1.2 on an idle machine. The clocks of some virtual machines are slow, so there is no fixed limit.
  expect(cost(lease) / cost(clocks)).toBeLessThan(5);
});
