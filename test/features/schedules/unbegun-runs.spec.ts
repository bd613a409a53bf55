/** What crashes, pauses and changes do to work whose method has not begun, or must begin again (C16, Q8). */
import {
  ClusterCrons,
  ClusterLocks,
  ClusterRateLimiter,
  OnClusterSchedule,
  WithLock,
  WithRateLimit,
} from '@nest-cluster/core';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

type Call = (crons: ClusterCrons) => Promise<unknown>;

const HOUR_MS = 3_600_000;
const LIMITED = WithRateLimit('api', { limit: 5, intervalMs: 1_000 });
let stage: BacklogStage;

const follower = () => stage.cluster.nodes.find((node) => !node.isLeader)!;
const onFollower = (call: Call) => stage.cluster.finish(call(follower().get(ClusterCrons)));

/** Keeps the lock and the rate limit closed for this time. */
async function closeGates(ms: number): Promise<void> {
  await stage.cluster.finish(follower().get(ClusterRateLimiter).pause('api', ms));
  await stage.cluster.finish(follower().get(ClusterLocks).acquire('api', { holdMaxMs: ms }));
}

/** Returns the jobs of a node that survives. */
function cutLeaderOff(): ClusterCrons {
  const { name } = stage.leader;
  stage.cluster.split(
    stage.nodes.filter((other) => other !== name),
    [name],
  );
  return follower().get(ClusterCrons);
}

afterEach(() => {
  stage.cluster.heal();
  return stage.cluster.close();
});

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));

  it.each([
    ['waits for a lock', { attempts: 1 }, WithLock('api'), 10_000],
    ['waits for a slot', { guarantee: 'atMostOnce' }, LIMITED, 10_000],
    ['rests after a refusal', { attempts: 1 }, LIMITED, 40_000],
  ] as const)(
    'the loss of a node uses no attempt of a run that %s',
    async (_what, options, gate, closedMs) => {
      await stage.startWith(OnClusterSchedule('mail', { ...options, keepRunsMs: '1d' }), gate);
      stage.work = stage.lasting(0);
      await closeGates(closedMs);
      await stage.add(2);
      await stage.cluster.advance(2_000);
      await stage.cluster.finish(stage.leader.get(ClusterCrons).schedule('mail', { name: 'new', delay: 0 }));
      await stage.cluster.advance(100);
      const crons = cutLeaderOff();
      await stage.awaitDone(3, 100_000);
      stage.cluster.heal();
      await stage.cluster.advance(5_000);
      expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1, 1, 1]);
      const { runs } = await stage.cluster.finish(crons.listRuns());
      expect(runs.map(({ result }) => result)).toEqual(['done', 'done', 'done']);
    },
  );

  it.each([
    ['a lock', WithLock('api'), 3_000],
    ['a slot', LIMITED, 3_000],
    ['a slot that was refused at first', WithRateLimit(() => 'api', { limit: 1, intervalMs: 100 }), 40_000],
  ])(
    'an atMostOnce run that has begun after its wait for %s is not repeated (C3)',
    async (_what, gate, closedMs) => {
      await stage.startWith(OnClusterSchedule('mail', { guarantee: 'atMostOnce' }), gate);
      stage.work = aborted;
      await closeGates(closedMs);
      await stage.add(1);
      await stage.until(() => stage.ticks.length === 1);
      const crons = cutLeaderOff();
      await stage.cluster.eventually('it is given up', () => crons.handlers()[0]?.failing, 120_000);
      expect(stage.ticks).toHaveLength(1);
    },
  );

  it.each<[string, Call, Call]>([
    ['paused', (crons) => crons.pause('mail', 'n0'), (crons) => crons.resume('mail', 'n0')],
    [
      'paused with its handler',
      (crons) => crons.pauseHandler('mail'),
      (crons) => crons.resumeHandler('mail'),
    ],
    [
      'moved to a later time',
      (crons) => crons.schedule('mail', { name: 'n0', delay: '1h' }),
      (crons) => crons.run('mail', 'n0'),
    ],
  ])('a run that is %s during its wait does not begin', async (_what, hold, release) => {
    await stage.startWith(OnClusterSchedule('mail'), LIMITED);
    await closeGates(4_000);
    await stage.add(1);
    await stage.cluster.advance(2_000);
    await onFollower(hold);
    await stage.cluster.advance(5_000);
    expect(stage.ticks).toEqual([]);
    await onFollower(release);
    await stage.cluster.advance(3_000);
    expect(stage.ticks.map(({ attempt }) => attempt)).toEqual([1]);
  });

  it('the ticks of several pauses of a handler wait until a worker is up', async () => {
    await stage.startWith(OnClusterSchedule('mail', { disabled: true }));
    await stage.add(1, { cron: '30 * * * *' });
    for (const pauseMs of [HOUR_MS, HOUR_MS, 0]) {
      await stage.call((crons) => crons.pauseHandler('mail'));
      await stage.pass(pauseMs);
      await stage.call((crons) => crons.resumeHandler('mail'));
    }
    await stage.giveFollowers([[OnClusterSchedule('mail', { missed: 'each' })]]);
    await stage.pass(HOUR_MS);
    await stage.until(() => stage.ticks.length > 0);
    expect(stage.ticks.map(({ scheduledAt }) => new Date(scheduledAt).getUTCHours())).toEqual([0, 1, 2]);
  });

  it('a recurring run that stores the data of its next tick, and then throws, is repeated with its own data', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    stage.work = async ({ data, attempt }) => {
      await stage.leader
        .get(ClusterCrons)
        .schedule('mail', { name: 'n0', every: '3s', data: Number(data) + 1 });
      if (attempt === 1) throw new Error('the page was not imported');
    };
    await stage.add(1, { every: '3s', data: 0 });
    await stage.until(() => stage.ticks.length === 4);
    expect(stage.ticks.map(({ data }) => data)).toEqual([0, 0, 1, 1]);
  });
});

describe('on one node', () => {
  beforeEach(() => {
    stage = new BacklogStage('the index');
    stage.nodes = ['shop@a'];
  });

  it.each([
    ['a lock', WithLock('api'), 15_000],
    ['a rate limit whose key is a function', WithRateLimit(() => 'api', { limit: 1, intervalMs: 15_000 }), 0],
  ])('new runs do not keep passing those that %s has refused', async (_what, gate, runMs) => {
    await stage.startWith(OnClusterSchedule('mail'), gate);
    stage.work = stage.lasting(runMs);
    await stage.add(8, { delay: 0, data: 'old' });
    for (let step = 0; step < 20; step++) {
      await stage.cluster.advance(15_000);
      await stage.add(1, { delay: 0 }, `later${step}`);
    }
    expect(stage.ticks.filter(({ data }) => data === 'old')).toHaveLength(8);
  });

  it.each([{ delayMs: 900 }, { loses: 'request' }, { loses: 'answer' }] as const)(
    'last attempts run once and keep their distance if the write before a method has the fault %j',
    async (fault) => {
      await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }), LIMITED);
      await stage.cluster.finish(stage.leader.get(ClusterRateLimiter).pause('api', 2_000));
      await stage.add(6);
      await stage.cluster.advance(1_500);
      const faults = [fault];
      stage.cluster.engine.fault = ({ type, key }) =>
        type === 'write' && key?.startsWith('mail/') ? faults.pop() : undefined;
      await stage.cluster.advance(20_000);
      const gaps = stage.ticks.slice(1).map(({ at }, before) => at - stage.ticks[before]!.at);
      expect([faults, stage.ticks.length]).toEqual([[], 6]);
      expect(Math.min(...gaps)).toBeGreaterThanOrEqual(100);
    },
  );
});
