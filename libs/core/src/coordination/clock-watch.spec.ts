import { ClockWatch } from './clock-watch.js';
import { ClusterClock } from './cluster-clock.js';
import { StoreClock } from './store-clock.js';
import { FakePlane, member, nodeInfo } from '../mesh/fakes.fixture.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';

const answerOf = (aheadMs: number): number[] => [Date.now() + aheadMs, Date.now() + aheadMs];

describe('ClockWatch', () => {
  const other = nodeInfo('other');
  const warn = jest.fn();
  let plane: FakePlane;
  let warnings: ClusterWarnings;
  let watch: ClockWatch;
  let aheadMs = 0;
  let clock: ClusterClock;

  beforeEach(() => {
    jest.useFakeTimers();
    warn.mockReset();
    plane = new FakePlane({ name: 'me' } as FakePlane['config']);
    plane.show({ members: [member(plane.self), member(other)] });
    warnings = ClusterWarnings.to({ warn, log: warn });
    const bus = {
      internals: { handlers: { add: jest.fn() } },
      request: () => Promise.resolve(answerOf(aheadMs)),
    };
    clock = new ClusterClock();
    watch = new ClockWatch(bus, warnings, clock, new StoreClock());
    watch.start(plane);
  });
  afterEach(() => {
    watch.stop();
    jest.useRealTimers();
  });

  it.each([
    [3_600_000, /clock of other is 3600 s ahead of.*NTP/],
    [-5_000, /clock of other is 5 s behind.*NTP/],
  ])('warns once about clocks that differ by %i ms, until they agree (N7)', async (ms, text) => {
    aheadMs = ms;
    await jest.advanceTimersByTimeAsync(60_000);
    expect(warn.mock.calls).toEqual([[expect.stringMatching(text)]]);
    expect(warnings.list()).toMatchObject([{ code: 'CLUSTER_CLOCKS_DIFFER' }]);
    aheadMs = 0;
    await jest.advanceTimersByTimeAsync(10_000);
    expect(warnings.list()).toEqual([]);
  });

  it.each([
    ['question', 8_000],
    ['answer', 0],
  ])('C2: keeps the time of jobs if a stall holds back each %s', async (_, askedAfterMs) => {
    const request = (): Promise<number[]> =>
      new Promise((resolve) => setTimeout(resolve, 8_000, answerOf(askedAfterMs)));
    watch.stop();
    watch = new ClockWatch(
      { internals: { handlers: { add: jest.fn() } }, request },
      warnings,
      clock,
      new StoreClock(),
    );
    plane.show({ members: [plane.self, other, nodeInfo('third')].map((node) => member(node)) });
    watch.start(plane);
    await jest.advanceTimersByTimeAsync(10_000);
    expect(clock.knows(other.incarnation)).toBe(true);
    expect(clock.now()).toBe(Date.now());
  });

  it('ignores a difference below one second', async () => {
    aheadMs = 900;
    await jest.advanceTimersByTimeAsync(60_000);
    expect(warn).not.toHaveBeenCalled();
  });

  it('soon asks nodes that have started later, because scheduled jobs need their clocks (C2)', async () => {
    await jest.advanceTimersByTimeAsync(15_000);
    const later = [nodeInfo('second'), nodeInfo('third')];
    plane.show({ members: [plane.self, other, ...later].map((node) => member(node)) });
    await jest.advanceTimersByTimeAsync(2_000);
    expect(later.map(({ incarnation }) => clock.knows(incarnation))).toEqual([true, true]);
  });
});
