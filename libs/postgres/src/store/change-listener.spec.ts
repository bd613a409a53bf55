import { ChangeFollower } from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import { ChangeListener } from './change-listener.js';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

it('doubts notifications only for a change that came without one after they had begun', async () => {
  const ending = new AbortController();
  const follower: ChangeFollower = new ChangeFollower(
    0,
    () => undefined,
    () => listener.pollMs,
  );
  const listener = new ChangeListener(follower, { notify: jest.fn(), write: jest.fn() }, 'me');
  listener.useSecret('0'.repeat(32));
  const listen = jest.fn((_name: string, _heard: (payload: string) => void) => new Promise(() => undefined));
  void listener.listen({ isPooled: () => false, listen } as unknown as Channel, ending.signal);
  let latest = 0;
  void follower.follow(
    (after) =>
      Promise.resolve({
        changes: after < latest ? [{ key: 'a', bytes: null, revision: latest }] : [],
        last: latest,
        latest,
      }),
    ending.signal,
  );
  const polls = [];
  for (const ms of [100, 5_100]) {
    latest++;
    await jest.advanceTimersByTimeAsync(ms);
    listen.mock.calls[0]![1]('me');
    polls.push(listener.pollMs);
  }
  ending.abort();
  expect(polls.map((ms) => ms === 5_000)).toEqual([true, false]);
});
