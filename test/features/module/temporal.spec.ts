/** A value of Temporal acts like the number of its milliseconds, and `await using` like `release()`. */
import { Injectable, type Type } from '@nestjs/common';
import {
  ClusterBus,
  ClusterCrons,
  ClusterLocks,
  ClusterRateLimiter,
  ClusterStore,
  OnClusterMessage,
  OnClusterSchedule,
  PostponeError,
  type ClusterSchedule,
  type ClusterTick,
  type RunQuery,
} from '@nest-cluster/core';
import { resolveOptions } from '@nest-cluster/core/internal';
import { ClusterTestingModule, fakeLocks } from '@nest-cluster/testing';

const START = Temporal.Instant.from('2030-03-31T00:00:00Z');
const seconds = (count: number) => Temporal.Duration.from({ seconds: count });
const MONTH = Temporal.Duration.from({ months: 1 });
let cluster: ClusterTestingModule;
let runs: number[];
let work: (tick: ClusterTick) => unknown;

@Injectable()
class Worker {
  @OnClusterSchedule('mail', {
    keepRunsMs: seconds(3_600),
    backoffMs: seconds(1),
    timeoutMs: seconds(60),
    retry: () => seconds(40),
  })
  send(tick: ClusterTick): unknown {
    runs.push(Math.round((cluster.now - START.epochMilliseconds) / 10_000) * 10);
    return work(tick);
  }

  @OnClusterMessage('silent')
  answer(): Promise<never> {
    return new Promise(() => undefined);
  }
}

describe('on a node', () => {
  const get = <Provider>(type: Type<Provider>): Provider => cluster.node('node-1').get(type);
  const schedule = (times: Omit<ClusterSchedule, 'name'>) =>
    cluster.finish(get(ClusterCrons).schedule('mail', { name: 'ada', ...times }));

  beforeEach(async () => {
    [runs, work] = [[], () => undefined];
    cluster = await ClusterTestingModule.start({
      nodes: 1,
      module: (own) => ({ imports: [own], providers: [Worker] }),
      now: START,
    });
  });
  afterEach(() => cluster.close());

  it.each<[string, Omit<ClusterSchedule, 'name'>, number[]]>([
    ['a delay', { delay: Temporal.Duration.from('PT1M30S') }, [90]],
    ['a negative delay', { delay: seconds(-5) }, [0]],
    ['an instant', { at: START.add(seconds(60)) }, [60]],
    ['a time in a zone', { at: START.add(seconds(60)).toZonedDateTimeISO('Asia/Tokyo') }, [60]],
    [
      'an interval',
      { every: seconds(30), startAt: START.add(seconds(20)), endAt: START.add(seconds(90)) },
      [20, 50, 80],
    ],
  ])('a schedule takes %s', async (_, times, expected) => {
    await schedule(times);
    await cluster.advance(seconds(200));
    expect(runs).toEqual(expected);
  });

  it.each([
    ['delay', MONTH, 'for months and years use at'],
    ['at', Temporal.PlainDate.from('2030-04-01'), 'a Temporal.Instant or ZonedDateTime'],
    ['at', Temporal.PlainDateTime.from('2030-04-01T08:00'), 'a Temporal.Instant or ZonedDateTime'],
    ['at', seconds(5), 'a Temporal.Instant or ZonedDateTime'],
    ['delay', START, 'at least 0 ms'],
  ])('a schedule refuses the %s %s', async (field, value, advice) => {
    await expect(schedule({ [field]: value })).rejects.toMatchObject({
      code: 'CLUSTER_OPTIONS_INVALID',
      message: expect.stringContaining(advice),
    });
  });

  it.each([
    ['a retry', new Error('failed'), 40],
    ['a postponement', new PostponeError(seconds(20)), 20],
    ['a postponement until a time', new PostponeError(START.add(seconds(70))), 70],
  ])('%s waits as long as it says', async (_, error, at) => {
    work = () => runs.length === 1 && Promise.reject(error);
    await schedule({ delay: 0 });
    await cluster.advance('100s');
    expect(runs).toEqual([0, at]);
  });

  it('the history is listed between two times', async () => {
    await schedule({ delay: seconds(30) });
    await cluster.advance(seconds(60));
    const count = async (query: RunQuery) =>
      (await cluster.finish(get(ClusterCrons).listRuns(query))).runs.length;
    expect(await count({ since: START, until: START.add(seconds(50)).toZonedDateTimeISO('UTC') })).toBe(1);
    expect(await count({ since: START.add(seconds(50)) })).toBe(0);
    await expect(count({ since: seconds(5) as never })).rejects.toMatchObject({
      code: 'CLUSTER_OPTIONS_INVALID',
    });
  });

  it('the error for a refused value shows it, and says what to pass', async () => {
    await expect(get(ClusterBus).request('node-1', 'silent', 1, { timeoutMs: MONTH })).rejects.toThrow(
      'is P1M',
    );
    expect(() => new PostponeError(Temporal.PlainDate.from('2031-01-01') as never)).toThrow('ZonedDateTime');
    expect(() => resolveOptions({ sessionMs: MONTH } as object, {})).toThrow('without months');
  });

  it('an entry, a request, a lock and a rate limit last as long as it says', async () => {
    const [store, locks, limiter] = [get(ClusterStore), get(ClusterLocks), get(ClusterRateLimiter)];
    const measure = async (wait: Promise<unknown>): Promise<number> => {
      const since = cluster.now;
      await cluster.finish(wait.catch(() => undefined));
      return Math.round((cluster.now - since) / 1_000);
    };
    await store.whenReady(seconds(1));
    await cluster.finish(store.set('key', 1, { ttl: seconds(8) }));
    expect(await measure(get(ClusterBus).request('node-1', 'silent', 1, { timeoutMs: seconds(7) }))).toBe(7);
    expect(await store.get('key')).toBe(1);
    await cluster.finish(locks.acquire('key', { ttlMs: seconds(20) }));
    expect(await measure(locks.acquire('key', { waitMs: seconds(3) }))).toBe(3);
    expect(await store.get('key')).toBeUndefined();
    await cluster.finish(limiter.pause('api', seconds(4)));
    expect(await measure(limiter.take('api', { limit: 1, intervalMs: seconds(1), waitMs: seconds(9) }))).toBe(
      4,
    );
  });

  it.each([
    ['the cluster', () => get(ClusterLocks)],
    ['the fake', () => fakeLocks()],
  ])('a block with await using releases a lock of %s, also after an error', async (_, find) => {
    const locks = find();
    const fail = async (): Promise<void> => {
      await using lock = await locks.acquire('key');
      await using refused = await locks.acquire('key', { waitMs: 0 });
      throw new Error(`${lock?.isHeld} and ${refused === null}`);
    };
    await expect(cluster.finish(fail())).rejects.toThrow('true and true');
    expect(await cluster.finish(locks.acquire('key', { waitMs: 0 }))).toMatchObject({ isHeld: true });
  });
});

it('the options of the module take a duration, but no months, and no count does', () => {
  const read = (options: object) => resolveOptions(options, {});
  const fortnight = Temporal.Duration.from({ weeks: 1, days: 7, nanoseconds: 1_000 });
  expect(
    read({ leadership: { leaseMs: seconds(2) }, waitForQuorum: seconds(5), keepRunsMs: fortnight }),
  ).toMatchObject({
    leadership: { leaseMs: 2_000 },
    waitForQuorum: 5_000,
    keepRunsMs: 14 * 86_400_000 + 1,
  });
  expect(() => read({ keepRunsMs: MONTH })).toThrow('P1M');
  expect(() => read({ size: seconds(3) })).toThrow('size');
});
