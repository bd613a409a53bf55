/** The calls of one process for one name take effect in their order, and events follow the end of their run (Q2, Q17). */
import { ClusterCron, ClusterCrons, ClusterEvents, OnClusterSchedule, WithLock } from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import { fakeCrons } from '@nest-cluster/testing';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

type Call = (crons: ClusterCrons) => Promise<unknown>;

let stage: BacklogStage;
const later = (name: string, data?: number) => ({ name, delay: '1d', data });

function drawCalls(seed: number): Call[] {
  const random = seededRandom(seed);
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)]!;
  return Array.from({ length: 30 }, (_, data): Call => {
    const [name, other] = [pick(['a', 'b', 'c']), pick(['a', 'b', 'c'])];
    return pick<Call>([
      (crons) => crons.schedule('mail', later(name, data)),
      (crons) => crons.schedule('mail', later(name, data), { if: 'absent' }),
      (crons) => crons.scheduleMany('mail', [later(name, data), later(other, data)]),
      (crons) => crons.scheduleMany('mail', [later(name, data), later(other, data)], { if: 'absent' }),
      (crons) => crons.cancel('mail', name),
      (crons) => crons.pause('mail', name),
      (crons) => crons.resume('mail', name),
      (crons) => crons.cancelAll('mail'),
      (crons) => crons.pauseHandler('mail'),
      (crons) => crons.resumeHandler('mail'),
    ]);
  });
}

/** Makes all calls at once, and returns their results and the schedules that they leave. */
async function makeCalls(crons: ClusterCrons, calls: readonly Call[]): Promise<unknown> {
  const results = await Promise.all(
    calls.map((call) => call(crons).catch(({ code }: { code: string }) => code)),
  );
  const left = await Promise.all(['a', 'b', 'c'].map((name) => crons.getSchedule('mail', name)));
  return { results, left: left.map((each) => each && [each.data, each.isPaused]) };
}

afterEach(() => stage.cluster.close());

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));

  it('calls that are not awaited act as if they were, also during a start', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    const node = stage.cluster.nodes.find((each) => each !== stage.leader)!;
    if (setup !== 'a mesh')
      stage.cluster.engine.fault = ({ type }) => ({ delayMs: type === 'write' ? 5 : 1 });
    const model = fakeCrons();
    for (let seed = 1; seed <= 12; seed++) {
      if (seed % 4 === 0) await node.stop().then(() => node.start());
      const calls = drawCalls(seed);
      const results = [];
      for (const call of calls) results.push(await call(model).catch(({ code }: { code: string }) => code));
      const expected = { ...((await makeCalls(model, [])) as object), results };
      expect(await stage.cluster.finish(makeCalls(node.get(ClusterCrons), calls))).toEqual(expected);
      await stage.cluster.advance(1_000);
    }
  });

  it('resume() of a job follows its pause()', async () => {
    await stage.startWith(ClusterCron('@daily', { name: 'sync' }));
    await stage.call((crons) => Promise.all([crons.pause('sync'), crons.resume('sync')]));
    expect(stage.crons.list()).toMatchObject([{ isPaused: false }]);
  });

  it('a burst for one name succeeds, and its last call counts', async () => {
    await stage.startWith(OnClusterSchedule('mail'));
    const burst = Array.from({ length: 1_500 }, (_, data) => later('a', data));
    await stage.call((crons) => Promise.all(burst.map((each) => crons.schedule('mail', each))));
    expect(await stage.call((crons) => crons.getSchedule('mail', 'a'))).toMatchObject({ data: 1_499 });
  });

  it('cancelAll() stops the runs, and those that wait for a lock do not begin', async () => {
    await stage.startWith(OnClusterSchedule('mail'), WithLock('smtp'));
    stage.work = aborted;
    await stage.add(5, { every: 1_000 });
    await stage.cluster.advance(3_000);
    expect(await stage.call((crons) => crons.cancelAll('mail'))).toBe(5);
    await stage.cluster.advance(40_000);
    expect(stage.ticks.map(({ signal }) => signal.aborted)).toEqual([true]);
    expect(await stage.call((crons) => crons.listSchedules())).toEqual([]);
  });

  it.each([
    ['cronEnded', (): void => undefined, undefined],
    ['cronFailed', () => Promise.reject(new Error('503')), 'failed'],
  ] as const)('the event %s follows the write of its result', async (type, work, state) => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    stage.work = work;
    const crons = stage.leader.get(ClusterCrons);
    const seen: unknown[] = [];
    stage.leader.get(ClusterEvents).subscribe(type, async () => {
      seen.push((await crons.getSchedule('mail', 'n0'))?.state);
    });
    if (setup !== 'a mesh')
      stage.cluster.engine.fault = ({ type }) => (type === 'write' ? { delayMs: 20 } : undefined);
    await stage.add(1);
    await stage.until(() => seen.length > 0);
    expect(seen).toEqual([state]);
  });

  it('another node tells of a final failure whose node is lost between its write and its events', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    stage.work = () => Promise.reject(new Error('503'));
    const lost = stage.leader;
    const others = stage.cluster.nodes.filter((node) => node !== lost);
    const seen: unknown[] = [];
    for (const node of others)
      for (const type of ['cronFailed', 'cronEnded', 'cronInterrupted'] as const)
        node.get(ClusterEvents).subscribe(type, (event) => void seen.push(event));
    // To the others, this looks like a crash just before the event.
    const names = others.map(({ name }) => name);
    lost.get(ClusterEvents).subscribe('cronFailed', () => stage.cluster.split(names, [lost.name]));
    await stage.add(1, { delay: 100, data: { to: 'ada' } });
    await stage.cluster.advance(90_000);
    expect(seen).toMatchObject([
      { type: 'cronFailed', error: { message: '503' }, attempt: 1, isRepeated: false, data: { to: 'ada' } },
      { type: 'cronEnded', run: { result: 'failed', error: '503', node: lost.name, isGivenUp: true } },
    ]);
    expect(stage.ticks).toHaveLength(1);
  });

  if (setup !== 'a mesh')
    it.each([5_300, 6_000, 6_700])(
      'a final failure is told once if an outage of %d ms follows its write',
      async (ms) => {
        await stage.startWith(OnClusterSchedule('mail', { attempts: 1, runOn: 'any' }));
        stage.work = () => Promise.reject(new Error('503'));
        const seen: string[] = [];
        for (const node of stage.cluster.nodes)
          for (const type of ['cronFailed', 'cronInterrupted'] as const)
            node.get(ClusterEvents).subscribe(type, () => {
              stage.cluster.engine.isAvailable = seen.push(type) > 1;
            });
        stage.cluster.engine.fault = ({ type }) => (type === 'write' ? { delayMs: 20 } : undefined);
        await stage.add(1, { delay: 200 });
        await stage.until(() => seen.length > 0);
        await stage.cluster.advance(ms);
        stage.cluster.engine.isAvailable = true;
        await stage.cluster.advance(80_000);
        expect(seen).toEqual(['cronFailed']);
      },
    );

  it('a final failure is told once if no node crashes', async () => {
    await stage.startWith(OnClusterSchedule('mail', { attempts: 1 }));
    stage.work = () => Promise.reject(new Error('503'));
    const seen: string[] = [];
    for (const node of stage.cluster.nodes)
      node.get(ClusterEvents).subscribe('cronFailed', ({ job }) => void seen.push(job));
    await stage.add(50);
    await stage.cluster.advance(30_000);
    expect([seen.length, new Set(seen).size]).toEqual([50, 50]);
  });
});

it('a mutant that makes each call at once lets resume() overtake pause()', async () => {
  stage = new BacklogStage('a mesh');
  await stage.startWith(ClusterCron('@daily', { name: 'sync' }));
  const { order } = Reflect.get(stage.crons, 'writer') as { order: { follow(...args: unknown[]): unknown } };
  jest.spyOn(order, 'follow').mockImplementation((_earlier, call) => (call as () => unknown)());
  await stage.call((crons) => Promise.all([crons.pause('sync'), crons.resume('sync')]));
  expect(stage.crons.list()).toMatchObject([{ isPaused: true }]);
});

describe('in an outage', () => {
  beforeEach(async () => {
    stage = new BacklogStage('the index');
    await stage.startWith(OnClusterSchedule('mail'));
  });

  it('the calls for one name do not add up their deadlines', async () => {
    stage.cluster.engine.isAvailable = false;
    const since = stage.cluster.now;
    const results = await stage.call((crons) =>
      Promise.allSettled(Array.from({ length: 20 }, () => crons.schedule('mail', later('a')))),
    );
    expect(results.filter(({ status }) => status === 'fulfilled')).toEqual([]);
    expect(stage.cluster.now - since).toBeLessThan(11_000);
  });

  it('the event about the end of a run comes after a second', async () => {
    const times: number[] = [];
    stage.leader.get(ClusterEvents).subscribe('cronEnded', () => void times.push(stage.cluster.now));
    stage.work = () => void (stage.cluster.engine.isAvailable = false);
    await stage.add(1);
    await stage.until(() => times.length > 0);
    expect(times).toEqual([stage.ticks[0]!.at + 1_000]);
  });
});
