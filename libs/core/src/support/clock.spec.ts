import { alignClock, monotonicMs } from './clock.js';

afterEach(() => jest.restoreAllMocks());

it('moves a clock only if it is behind the main thread, and never ahead of it (L1)', () => {
  const hrtime = jest.spyOn(process, 'hrtime').mockReturnValue([2, 0]);
  alignClock(1_990);
  expect(monotonicMs()).toBe(2_000);
  alignClock(9_000);
  expect(monotonicMs()).toBe(9_000);
  hrtime.mockReturnValue([3, 0]);
  expect(monotonicMs()).toBe(10_000);
});
