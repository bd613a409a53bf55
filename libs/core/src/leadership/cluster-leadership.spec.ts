import { getEventListeners } from 'node:events';
import { Logger } from '@nestjs/common';
import { EventDispatcher } from '../node/events/event-dispatcher.js';
import { ClusterLeadership } from './cluster-leadership.js';
import { FakeLeadership } from '../mesh/fakes.fixture.js';
import { MainLeadership } from './main-leadership.js';

const clock = { mono: 1_000_000, wall: 1_700_000_000_000 };
jest.mock('../support/clock.js', () => ({
  monotonicMs: () => clock.mono,
  wallMs: () => clock.wall,
}));

const LEASE_MS = 2_000;
const self = {
  cluster: 'default',
  name: 'a',
  incarnation: '1',
  candidate: true,
  priority: 0,
  rank: () => 0,
};

/** Advances both clocks and all timers in steps, and calls `eachStep` after each. */
function pass(ms: number, eachStep: () => void = () => undefined, step = 10): void {
  for (let passed = 0; passed < ms; passed += step) {
    clock.mono += step;
    clock.wall += step;
    eachStep();
    jest.advanceTimersByTime(step);
  }
}

beforeAll(() => Logger.overrideLogger(false));

describe('ClusterLeadership', () => {
  let leadership: ClusterLeadership;
  let own: MainLeadership;
  let provider: FakeLeadership;
  let events: EventDispatcher;
  let reported: string[];
  const renew = () => (provider.until = clock.mono + LEASE_MS);
  const acquire = (token = 1) => provider.grant(token, clock.mono + LEASE_MS);

  beforeEach(async () => {
    jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick'] });
    events = new EventDispatcher();
    reported = [];
    events.subscribe('*', (event) => reported.push(event.type));
    own = new MainLeadership(events);
    leadership = new ClusterLeadership(own);
    provider = new FakeLeadership();
    await own.start(provider, self);
  });

  afterEach(async () => {
    await own.stop();
    jest.useRealTimers();
  });

  it('L3: a task that outlives its work keeps the token of that term', async () => {
    acquire(5);
    let resume = (): void => undefined;
    const paused = new Promise<void>((resolve) => (resume = resolve));
    const { task } = await leadership.runAsLeader(() => ({ task: paused.then(() => leadership.token) }));
    acquire(7);
    resume();
    expect([await task, leadership.token]).toEqual([5, 7]);
  });

  it('does not lead before the start', () => {
    const early = new ClusterLeadership(new MainLeadership(events));
    expect(early.isLeader()).toBe(false);
    expect(early.leader).toBeNull();
    expect(early.token).toBe(0);
    expect(early.signal.aborted).toBe(true);
    expect(early.guarantee).toBe('best-effort');
  });

  it('never leads if it is not a candidate, and returns a lease that the provider grants', async () => {
    await own.start(provider, { ...self, candidate: false });
    acquire(7);
    expect([leadership.isLeader(), provider.stepDowns]).toEqual([false, 1]);
    provider.take('steppedDown');
    expect(provider.ended).toEqual([7]);
    expect(reported).not.toContain('leadershipAcquired');
  });

  it('L6: waits for the next leader during a shutdown, but only briefly', async () => {
    acquire(7);
    const ended = own.endLeaderWork(1_000);
    provider.take('steppedDown');
    await ended;
    let isKnown = false;
    const known = own.successorKnown().then(() => (isKnown = true));
    await jest.advanceTimersByTimeAsync(100);
    expect(isKnown).toBe(false);
    provider.changeLeader({ name: 'b', incarnation: '2', token: 8 });
    await known;
    provider.changeLeader(null);
    const alone = own.successorKnown();
    await jest.advanceTimersByTimeAsync(200);
    await expect(alone).resolves.toBeUndefined();
  });

  it('L2: leads from the grant until the lease expires, even if no event reports the end', () => {
    acquire(7);
    expect(leadership.isLeader()).toBe(true);
    expect(leadership.token).toBe(7);
    clock.mono += LEASE_MS - 1;
    clock.wall += LEASE_MS - 1;
    expect(leadership.isLeader()).toBe(true);
    clock.mono += 1;
    clock.wall += 1;
    expect(leadership.isLeader()).toBe(false);
    expect(leadership.token).toBe(0);
  });

  it('L1: does not lead if the lease expires in a pause between reading the lease and the clock', () => {
    acquire();
    const { until } = provider;
    provider.leadsUntil = () => {
      clock.mono += LEASE_MS;
      return until;
    };
    expect(leadership.isLeader()).toBe(false);
  });

  it('T2: stops leading as soon as the provider revokes the lease, before any event', () => {
    acquire();
    provider.until = 0;
    expect(leadership.isLeader()).toBe(false);
  });

  it('L3: does not lead with the token of an ended term, even if the next one has begun', () => {
    acquire(1);
    provider.term = 2;
    expect(leadership.isLeader()).toBe(false);
    expect(leadership.token).toBe(0);
  });

  it('does not start work of one term under the lease of the next', async () => {
    acquire(1);
    provider.term = 2;
    await expect(leadership.runAsLeader(() => 1)).rejects.toMatchObject({ code: 'CLUSTER_NOT_LEADER' });
  });

  it('L9: aborts work before the lease expires when the renewal is overdue', async () => {
    acquire();
    pass(5_000, renew);
    const seen = jest.fn();
    const work = leadership.runAsLeader(async (signal) => {
      signal.addEventListener('abort', () => seen(provider.until - clock.mono));
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    });
    pass(LEASE_MS);
    await work;
    expect(seen).toHaveBeenCalledTimes(1);
    const [left] = seen.mock.calls[0] as [number];
    expect(left).toBeGreaterThan(LEASE_MS / 8);
    expect(left).toBeLessThanOrEqual(LEASE_MS / 4);
  });

  it('L9: starts no work while the renewal is overdue, and uses a new signal after it', async () => {
    acquire();
    const before = leadership.signal;
    pass(LEASE_MS - 200);
    expect(before.aborted).toBe(true);
    expect(leadership.isLeader()).toBe(true);
    await expect(leadership.runAsLeader(() => 'ran')).rejects.toMatchObject({ code: 'CLUSTER_NOT_LEADER' });
    pass(500, renew);
    expect(leadership.signal.aborted).toBe(false);
    expect(before.aborted).toBe(true);
    await expect(leadership.runAsLeader(() => 'ran')).resolves.toBe('ran');
  });

  it('L10: reports neither the start nor the loss of a term whose lease has expired on its way', () => {
    provider.grant(1, clock.mono - 1);
    acquire(2);
    expect(reported.filter((type) => type.startsWith('leadership'))).toEqual(['leadershipAcquired']);
  });

  it('L9: does not abort when renewals are late but in time', () => {
    acquire();
    const { signal } = leadership;
    for (let round = 0; round < 20; round++) {
      pass(1_400);
      renew();
    }
    expect(signal.aborted).toBe(false);
  });

  it('L9, L4: aborts at once on loss, and releases the lease after the last work has ended', async () => {
    acquire(3);
    const ends: (() => void)[] = [];
    const signals: AbortSignal[] = [];
    const works = [1, 2].map(() =>
      leadership.runAsLeader((signal) => {
        signals.push(signal);
        return new Promise<void>((resolve) => ends.push(resolve));
      }),
    );
    provider.take('nameTaken');
    expect(signals.map((signal) => signal.aborted)).toEqual([true, true]);
    expect(provider.ended).toEqual([]);
    ends[0]?.();
    await works[0];
    expect(provider.ended).toEqual([]);
    ends[1]?.();
    await works[1];
    expect(provider.ended).toEqual([3]);
    expect(reported).toEqual(['leadershipAcquired', 'leadershipLost']);
  });

  it('releases the lease at once if no work runs', () => {
    acquire(4);
    provider.take();
    expect(provider.ended).toEqual([4]);
  });

  it('L3: work keeps the token and signal of its term, also after await', async () => {
    acquire(1);
    let release = () => {};
    const work = leadership.runAsLeader(async (signal, token) => {
      await new Promise<void>((resolve) => (release = resolve));
      return { isMine: leadership.signal === signal, token, tokenThen: leadership.token };
    });
    provider.take();
    acquire(2);
    release();
    expect(await work).toEqual({ isMine: true, token: 1, tokenThen: 1 });
    expect(leadership.token).toBe(2);
  });

  it('L9: work leaves no listener on the signal of the term', async () => {
    acquire(1);
    const { signal } = leadership;
    for (let run = 0; run < 100; run++) await leadership.runAsLeader(() => run);
    expect(getEventListeners(signal as AbortSignal, 'abort').length).toBeLessThan(2);
  });

  it('returns results and errors of the work synchronously', async () => {
    acquire();
    await expect(leadership.runAsLeader(() => 42)).resolves.toBe(42);
    await expect(leadership.runAsLeader(() => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
    await expect(
      leadership.runAsLeader(() => {
        throw new Error('at once');
      }),
    ).rejects.toThrow('at once');
    provider.take();
    expect(provider.ended).toEqual([1]);
  });

  it('rejects work on other nodes, and names the leader', async () => {
    provider.changeLeader({ name: 'b', incarnation: '2', token: 9 });
    await expect(leadership.runAsLeader(() => 1)).rejects.toMatchObject({
      code: 'CLUSTER_NOT_LEADER',
      message: expect.stringContaining('b leads') as string,
    });
  });

  it('stops leading at once on stepDown', () => {
    acquire(5);
    const { signal } = leadership;
    leadership.stepDown();
    expect(leadership.isLeader()).toBe(false);
    expect(signal.aborted).toBe(true);
    expect(provider.stepDowns).toBe(1);
    provider.take('steppedDown');
    expect(provider.ended).toEqual([5]);
  });

  it('N2: waits for running work during a shutdown, and starts no other', async () => {
    acquire(6);
    let end = () => {};
    const work = leadership.runAsLeader(() => new Promise<void>((resolve) => (end = resolve)));
    const ended = jest.fn();
    const ending = own.endLeaderWork(5_000).then(ended);
    provider.take('steppedDown');
    await Promise.resolve();
    expect(ended).not.toHaveBeenCalled();
    expect(leadership.isLeader()).toBe(false);
    end();
    await Promise.all([work, ending]);
    expect(provider.ended).toEqual([6]);
    acquire(7);
    expect(leadership.isLeader()).toBe(false);
    provider.take('steppedDown');
    expect(provider.ended).toEqual([6, 7]);
  });

  it('N2: stops waiting after the timeout, and keeps the lease for work that still runs', async () => {
    acquire();
    void leadership.runAsLeader(() => new Promise<void>(() => undefined));
    const ending = own.endLeaderWork(300);
    provider.take('steppedDown');
    jest.advanceTimersByTime(300);
    await ending;
    expect(provider.ended).toEqual([]);
  });

  it('reports each change of the leader once', () => {
    provider.changeLeader({ name: 'b', incarnation: '2', token: 9 });
    provider.changeLeader({ name: 'b', incarnation: '2', token: 9 });
    provider.changeLeader(null);
    expect(reported).toEqual(['leaderChanged', 'leaderChanged']);
  });

  it('loses leadership when the provider fails', () => {
    acquire();
    own.loseLeadership('providerFailed');
    expect(leadership.isLeader()).toBe(false);
    expect(reported).toEqual(['leadershipAcquired', 'leadershipLost']);
  });
});
