import type { Incarnation } from '@nest-cluster/protocol';
import { NODE_RUNTIME } from '../support/runtime.js';
import { FULL_BYTES, STALLED_MS, Backpressure } from './backpressure.js';

const [slow, other] = ['slow', 'other'] as [Incarnation, Incarnation];

describe("back-pressure for writers with `ack: 'local'` (S6)", () => {
  let backpressure: Backpressure;
  let now = 0;
  let timers: { at: number; act: () => void }[] = [];
  const pass = (ms: number): void => {
    now += ms;
    for (const timer of timers.filter(({ at }) => at <= now)) timer.act();
    timers = timers.filter(({ at }) => at > now);
  };

  beforeEach(() => {
    timers = [];
    backpressure = new Backpressure({
      ...NODE_RUNTIME,
      after: (ms, act) => {
        const timer = { at: now + ms, act };
        timers.push(timer);
        return () => void (timers = timers.filter((one) => one !== timer));
      },
    });
  });

  it('does not block while peers read', () => {
    backpressure.sent(slow, FULL_BYTES);
    expect(backpressure.opens).toBeUndefined();
  });

  it('blocks until every peer has read its backlog', async () => {
    backpressure.sent(slow, FULL_BYTES + 1);
    backpressure.sent(other, FULL_BYTES + 1);
    const opens = backpressure.opens;
    backpressure.free(other);
    expect(backpressure.opens).toBe(opens);
    backpressure.free(slow);
    expect(backpressure.opens).toBeUndefined();
    await opens;
  });

  it('ignores a stalled peer until it has read everything', async () => {
    backpressure.sent(slow, FULL_BYTES + 1);
    const opens = backpressure.opens;
    pass(STALLED_MS);
    await opens;
    backpressure.sent(slow, FULL_BYTES + 2);
    expect(backpressure.opens).toBeUndefined();
    backpressure.free(slow);
    backpressure.sent(slow, FULL_BYTES + 1);
    expect(backpressure.opens).toBeDefined();
  });
});
