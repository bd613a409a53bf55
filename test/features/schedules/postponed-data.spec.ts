/** Q8: a run that postpones itself keeps the data that it has changed. */
import { ClusterCrons, OnClusterSchedule, PostponeError, type ClusterSchedule } from '@nest-cluster/core';
import type { SeenTick } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

type Timing = Omit<ClusterSchedule, 'name' | 'data'>;

describe.each(['a mesh', 'an engine', 'the index'] as const)('on %s', (setup) => {
  let stage: BacklogStage;
  const renew = ({ node, name }: SeenTick, timing: Timing, data: number) =>
    stage.cluster
      .node(node)
      .get(ClusterCrons)
      .schedule('mail', { name, ...timing, data });
  const pages = () => stage.ticks.map(({ data }) => data);

  beforeEach(() => {
    stage = new BacklogStage(setup);
    return stage.startWith(OnClusterSchedule('mail'));
  });
  afterEach(() => stage.cluster.close());

  it.each<[Timing, string | undefined]>([
    [{ delay: 0 }, undefined],
    [{ delay: '5s' }, undefined],
    [{ delay: '1h' }, 'scheduled'],
    [{ every: '1h' }, 'scheduled'],
  ])('the tick goes on with the page that it has scheduled with %j', async (timing, state) => {
    stage.work = async (tick) => {
      if (tick.data === 3) return;
      await renew(tick, timing, Number(tick.data) + 1);
      throw new PostponeError('5s');
    };
    await stage.add(1, { delay: 0, data: 1 });
    await stage.cluster.advance(30_000);
    expect(pages()).toEqual([1, 2, 3]);
    expect(stage.ticks[1]!.at - stage.ticks[0]!.at).toBeGreaterThanOrEqual(5_000);
    expect(new Set(stage.ticks.map(({ id, attempt }) => `${id} ${attempt}`)).size).toBe(1);
    expect((await stage.call((crons) => crons.getSchedule('mail', 'n0')))?.state).toBe(state);
  });

  it('a tick that has failed keeps its old data, also through a later postponement', async () => {
    stage.work = async (tick) => {
      if (stage.ticks.length === 2) throw new PostponeError('1s');
      if (stage.ticks.length > 2) return;
      await renew(tick, { delay: 0 }, 2);
      throw new Error('the provider is down');
    };
    await stage.add(1, { delay: 0, data: 1 });
    await stage.until(() => stage.ticks.length === 4);
    expect(pages()).toEqual([1, 1, 1, 2]);
  });
});
