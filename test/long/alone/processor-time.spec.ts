/** Inputs whose size could keep a node busy cost little processor time. */
import { scheduleOf } from '../../../libs/core/src/jobs/timing/cron-expression.js';
import { LeaseCell } from '../../../libs/core/src/mesh/control-plane/lease-cell.js';
import { monotonicMs, wallMs } from '../../../libs/core/src/support/clock.js';
import { cpuMsOf } from '../../../libs/core/src/support/cpu-time.fixture.js';
import { isKeptExactly } from '../../../libs/management/src/http/exact-number.js';
import { parseJson } from '../../../libs/management/src/http/json-text.js';
import { plainValue } from '../../../libs/management/src/http/plain-value.js';

const parse = (text: string) => parseJson(Buffer.from(text));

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

it('a number in JSON is checked quickly, however long it is', () => {
  const cpuMs = cpuMsOf(() => {
    for (const literal of [
      `0.${'0'.repeat(1_000_000)}1`,
      '7'.repeat(1_000_000),
      `1e${'9'.repeat(1_000_000)}`,
    ])
      expect(isKeptExactly(literal)).toBe(false);
  });
  expect(cpuMs).toBeLessThan(1_000);
});

it('untrusted JSON is rejected early if it is too deep, and truncated in the error if it is long', () => {
  const cpuMs = cpuMsOf(() => {
    expect(() => parse('['.repeat(2 * 1024 * 1024))).toThrow('more than 64 levels');
    expect(() => parse('[{"a":'.repeat(33))).toThrow('more than 64 levels');
  });
  expect(cpuMs).toBeLessThan(500);
  expect(() => parse(`[1${'0'.repeat(500)}]`)).toThrow(/the number 10{39}… cannot be kept exactly/);
});

it('a value as JSON contains the beginning of a very large integer, without a delay', () => {
  const huge = BigInt(`0x${'abc'.repeat(400_000)}`);
  const cpuMs = cpuMsOf(() => {
    expect(plainValue([huge, -huge]).value).toEqual([
      `0x${'abc'.repeat(22).slice(0, 64)}… (1200000 hexadecimal digits)`,
      `-0x${'abc'.repeat(22).slice(0, 64)}… (1200000 hexadecimal digits)`,
    ]);
  });
  expect(cpuMs).toBeLessThan(500);
  expect(plainValue(2n ** 1_000n).value).toBe(String(2n ** 1_000n));
});
