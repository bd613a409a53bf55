/** `cancelAll()` acts as `cancel()` for each schedule of a handler (Q17). */
import { ClusterCrons, OnClusterSchedule } from '@nest-cluster/core';
import { MemoryTransaction } from '@nest-cluster/testing';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const names = async () =>
  (await stage.call((crons) => crons.listSchedules({ limit: 10_000 }))).map(({ id }) => id);
const followerCrons = () => stage.cluster.nodes.find((node) => node !== stage.leader)!.get(ClusterCrons);
const cancelAll = () => stage.cluster.finish(followerCrons().cancelAll('mail'));
const many = (count: number, prefix: string, delay: number | string = '1h') =>
  Array.from({ length: count }, (_, at) => ({ name: prefix + String(at).padStart(4, '0'), delay }));

type Sweep = (
  key: string,
  revision: number,
  record: unknown,
  next: null,
) => Promise<{ register?: { revision: number } }>;
const findCache = () => Object.getPrototypeOf(Reflect.get(stage.crons, 'records')) as { sweep: Sweep };

/** Each deletion waits for two seconds after its schedule was listed. The mutant repeats it after a conflict, whatever the record says. */
function delaySweeps(isMutant = false): void {
  const { sweep } = findCache();
  jest.spyOn(findCache(), 'sweep').mockImplementation(async function (this: object, ...args) {
    await new Promise<void>((wake) => stage.leader.cluster.internals.runtime.after(2_000, wake));
    const answer = await sweep.apply(this, args);
    return isMutant && answer.register
      ? sweep.call(this, args[0], answer.register.revision, undefined, null)
      : answer;
  });
}

afterEach(async () => {
  jest.restoreAllMocks();
  await stage.cluster.close();
});

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));

  it('cancels schedules in each state, and keeps the pause and other handlers', async () => {
    const retry = (_: unknown, { name }: { name: string }) => name === 'retrying0' && '1h';
    await stage.startWith(OnClusterSchedule('mail', { retry, keepRunsMs: '1h' }));
    stage.work = (tick) => (tick.name === 'running0' ? aborted(tick) : Promise.reject(new Error('down')));
    for (const name of ['running', 'retrying', 'failed']) await stage.add(1, { delay: 0 }, name);
    await stage.add(2, { every: '1h' }, 'recurring');
    await stage.cluster.advance(2_000);
    await stage.call((crons) => crons.pause('mail', 'recurring1'));
    await stage.call((crons) => crons.pauseHandler('mail'));
    for (const other of ['mail-', 'mail0'])
      await stage.call((crons) => crons.scheduleMany(other, many(1, 'n')));
    await stage.cluster.finish(stage.leader.get(ClusterCrons).scheduleMany('mail', many(600, 'n')));
    expect([await cancelAll(), await cancelAll()]).toEqual([605, 0]);
    await stage.cluster.advance(3_000);
    expect(await names()).toEqual(['mail-/n0000', 'mail0/n0000']);
    expect(stage.ticks.filter(({ signal }) => signal.aborted)).toMatchObject([{ name: 'running0' }]);
    expect(stage.crons.handlers()[0]).toMatchObject({ name: 'mail', isPaused: true });
    const { runs } = await stage.call((crons) => crons.listRuns({ result: 'cancelled', limit: 1 }));
    expect(runs).toHaveLength(1);
  });

  it.each([
    ['stops the runs that are claimed meanwhile', false, 5],
    ['a mutant deletes their records', true, 0],
  ])('%s', async (_what, isMutant, count) => {
    await stage.startWith(OnClusterSchedule('mail', { concurrency: 5 }));
    stage.work = aborted;
    await stage.add(20, { delay: 1_000 });
    delaySweeps(isMutant);
    expect(await cancelAll()).toBe(20);
    await stage.cluster.advance(3_000);
    const stopped = stage.ticks.slice(0, 5).filter(({ signal }) => signal.aborted);
    expect([await names(), stopped.length]).toEqual([[], count]);
  });
});

describe('with the index', () => {
  beforeEach(() => void (stage = new BacklogStage('the index')));

  it.each([{}, { if: 'absent' as const }])(
    'skips a schedule that a transaction holds with %j',
    async (options) => {
      await stage.startWith(OnClusterSchedule('mail'));
      await stage.add(3, { delay: '1h' });
      const transaction = new MemoryTransaction();
      await stage.call((crons) =>
        crons.schedule('mail', { name: 'n1', delay: '2h' }, { ...options, transaction }),
      );
      const since = stage.cluster.now;
      expect([await cancelAll(), stage.cluster.now - since < 2_000]).toEqual([2, true]);
      transaction.commit();
      expect(await names()).toEqual(['mail/n1']);
    },
  );

  it.each([
    ['deletes a schedule that is held for a moment', { if: 'absent' as const }, []],
    ['leaves one that a transaction replaces in that moment', {}, ['mail/n1']],
  ])('%s', async (_what, options, left) => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.add(3, { delay: '1h' });
    const transaction = new MemoryTransaction();
    await stage.call((crons) =>
      crons.schedule('mail', { name: 'n1', delay: '2h' }, { ...options, transaction }),
    );
    stage.leader.cluster.internals.runtime.after(300, () => transaction.commit());
    expect([await cancelAll(), await names()]).toEqual([3 - left.length, left]);
  });

  it('deletes a recurring schedule that was held, and has run since', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.call((crons) => crons.schedule('mail', { name: 'poll', every: '3s' }));
    const transaction = new MemoryTransaction();
    await stage.call((crons) =>
      crons.schedule('mail', { name: 'poll', delay: '2h' }, { if: 'absent', transaction }),
    );
    const { sweep } = findCache();
    jest.spyOn(findCache(), 'sweep').mockImplementationOnce(async function (this: object, ...args) {
      const answer = await sweep.apply(this, args);
      transaction.commit();
      await new Promise<void>((wake) => stage.leader.cluster.internals.runtime.after(4_000, wake));
      return answer;
    });
    expect([await cancelAll(), stage.ticks.length, await names()]).toEqual([1, 1, []]);
  });

  it('waits once for the held schedules of many pages', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    const all = many(1_500, 'n');
    await stage.call((crons) => crons.scheduleMany('mail', all));
    const transaction = new MemoryTransaction();
    const held = all.filter((_, at) => at % 250 === 0);
    await stage.call((crons) => crons.scheduleMany('mail', held, { transaction }));
    const since = stage.cluster.now;
    expect([await cancelAll(), stage.cluster.now - since < 2_000]).toEqual([1_494, true]);
    transaction.commit();
  });

  it.each(['n0', 42, { transaction: {} }])('refuses the further argument %j', async (surplus) => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.add(1, { delay: '1h' });
    const call = stage.call(
      (crons) => Reflect.apply(crons.cancelAll.bind(crons), undefined, ['mail', surplus]) as Promise<number>,
    );
    await expect(call).rejects.toThrow('takes only a handler');
    expect(await names()).toEqual(['mail/n0']);
  });

  it('ends while others add faster than it deletes', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.call((crons) => crons.scheduleMany('mail', [...many(600, 'a'), ...many(10, 'z')]));
    const { runtime } = stage.leader.cluster.internals;
    delaySweeps();
    let round = 1_000;
    const stop = runtime.every(1_000, () => void stage.crons.scheduleMany('mail', many(300, `m${round++}`)));
    const cancelled = await cancelAll().finally(stop);
    await stage.cluster.advance(1_000);
    expect(cancelled).toBeGreaterThanOrEqual(610);
    expect((await names()).filter((id) => !id.startsWith('mail/m'))).toEqual([]);
  });

  it('rejects in an outage, and a second call deletes the rest', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    await stage.call((crons) => crons.scheduleMany('mail', many(1_000, 'n')));
    jest.spyOn(findCache(), 'sweep').mockRejectedValueOnce(new Error('away'));
    await expect(cancelAll()).rejects.toThrow('away');
    const left = (await names()).length;
    expect([left < 1_000, await cancelAll(), await names()]).toEqual([true, left, []]);
  });
});
