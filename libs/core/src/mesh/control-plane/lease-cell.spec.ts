import { NO_LEASE } from '@nest-cluster/protocol';
import { monotonicMs, wallMs } from '../../support/clock.js';
import { LeaseCell } from './lease-cell.js';

const inFuture = (token: number) => ({ until: monotonicMs() + 2_000, wallUntil: wallMs() + 2_000, token });

describe('LeaseCell', () => {
  it('is empty before a lease is set', () => {
    const cell = new LeaseCell();
    expect([cell.until(), cell.token()]).toEqual([0, 0]);
  });

  it('shares the lease through the memory, and never makes it longer', () => {
    const loop = new LeaseCell();
    const main = new LeaseCell(loop.memory);
    const lease = inFuture(1_700_000_000_000 * 4_096);
    loop.set(lease);
    expect(main.until()).toBeLessThanOrEqual(lease.until);
    expect(main.until()).toBeGreaterThan(lease.until - 0.01);
    expect(main.token()).toBe(lease.token);
  });

  it('ends the lease at once, by NO_LEASE or by `clear`', () => {
    const cell = new LeaseCell();
    cell.set(inFuture(7));
    cell.set(NO_LEASE);
    expect([cell.until(), cell.token()]).toEqual([0, 0]);
    cell.set(inFuture(8));
    cell.clear();
    expect([cell.until(), cell.token()]).toEqual([0, 0]);
  });

  it('holds a lease only for its own token (L3)', () => {
    const cell = new LeaseCell();
    const first = 1_700_000_000_000 * 4_096;
    cell.set(inFuture(first));
    cell.set(inFuture(first + 1));
    expect(cell.until(first)).toBe(0);
    expect(cell.until(first + 1)).toBe(cell.until());
    expect(cell.until()).toBeGreaterThan(monotonicMs());
  });

  it('ends the lease by the wall clock when the monotonic clock stood still (T2)', () => {
    const cell = new LeaseCell();
    cell.set({ ...inFuture(7), wallUntil: wallMs() - 1 });
    expect([cell.until(), cell.token()]).toEqual([0, 0]);
  });

  it('counts heartbeats through the memory', () => {
    const main = new LeaseCell();
    const loop = new LeaseCell(main.memory);
    main.heartbeat(1_000.5);
    expect(loop.sinceHeartbeat(1_300.5)).toBe(300);
    // After 25 days, the time no longer fits into 31 bits.
    main.heartbeat(2 ** 31 - 100);
    expect(loop.sinceHeartbeat(2 ** 31 + 100)).toBe(200);
  });
});
