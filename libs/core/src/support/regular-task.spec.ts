import { repeatRounds } from './regular-task.js';
import { NODE_RUNTIME } from './runtime.js';

beforeEach(() => jest.useFakeTimers({ now: 0 }));
afterEach(() => jest.useRealTimers());

it('pauses as long as each round asks, and ends in a pause without leaving a timer', async () => {
  const closing = new AbortController();
  const starts: number[] = [];
  const ended = repeatRounds(closing.signal, NODE_RUNTIME, async () => 100 * starts.push(Date.now()));
  await jest.advanceTimersByTimeAsync(500);
  closing.abort();
  await ended;
  expect([starts, jest.getTimerCount()]).toEqual([[0, 100, 300], 0]);
});

it('begins no round after the abort', async () => {
  const round = jest.fn<Promise<number>, []>();
  await repeatRounds(AbortSignal.abort(), NODE_RUNTIME, round);
  expect(round).not.toHaveBeenCalled();
});
