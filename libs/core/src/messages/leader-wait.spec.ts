import { monotonicMs } from '../support/clock.js';
import { NODE_RUNTIME } from '../support/runtime.js';
import { LeaderWait, SENT_AT_ONCE_MAX, WAITING_MAX } from './leader-wait.js';

describe('requests that wait for a leader', () => {
  let mayFindLeader: boolean;
  let wait: LeaderWait;
  let woken: string[];
  const add = (name: string, ms: number, signal?: AbortSignal) =>
    void wait.next(monotonicMs() + ms, signal).then(
      () => woken.push(name),
      ({ code }: { code: string }) => woken.push(code),
    );

  beforeEach(() => {
    jest.useFakeTimers();
    mayFindLeader = false;
    wait = new LeaderWait(() => mayFindLeader, NODE_RUNTIME);
    woken = [];
  });

  afterEach(() => jest.useRealTimers());

  it('share one timer, and none of them runs until there may be a leader', async () => {
    for (let request = 0; request < 100; request++) add('request', 5_000);
    await jest.advanceTimersByTimeAsync(1_000);
    expect([jest.getTimerCount(), woken.length]).toEqual([1, 0]);
    mayFindLeader = true;
    await jest.advanceTimersByTimeAsync(20);
    expect([jest.getTimerCount(), woken.length]).toEqual([0, 100]);
  });

  it('are sent to a new leader in small groups, in their order, so that they do not block the node', async () => {
    const names = Array.from({ length: 3 * SENT_AT_ONCE_MAX }, (_, index) => `request ${index}`);
    for (const name of names) add(name, 5_000);
    mayFindLeader = true;
    await jest.advanceTimersByTimeAsync(20);
    expect(woken.length).toBe(SENT_AT_ONCE_MAX);
    await jest.advanceTimersByTimeAsync(2);
    expect(woken).toEqual(names);
  });

  it('end when their time is over, or when the caller aborts', async () => {
    const caller = new AbortController();
    add('long', 5_000);
    add('short', 100);
    add('aborted', 5_000, caller.signal);
    await jest.advanceTimersByTimeAsync(60);
    caller.abort();
    await jest.advanceTimersByTimeAsync(20);
    expect(woken).toEqual(['aborted']);
    await jest.advanceTimersByTimeAsync(40);
    expect(woken).toEqual(['aborted', 'short']);
  });

  it('are refused beyond a limit', async () => {
    for (let request = 0; request <= WAITING_MAX; request++) add('request', 5_000);
    await jest.advanceTimersByTimeAsync(1_000);
    expect(woken).toEqual(['CLUSTER_BUSY']);
  });
});
