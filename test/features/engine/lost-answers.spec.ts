/** Writes to an engine whose request or answer is lost. */
import { ClusterCron, ClusterEvents, type ClusterCronOptions } from '@nest-cluster/core';
import { aborted, JobStage } from '../jobs/jobs.fixture.js';

let stage: JobStage;
beforeEach(() => (stage = new JobStage({ backend: 'engine' })));
afterEach(() => stage.cluster.close());

/** Returns the events of all nodes. */
async function start(options: Partial<ClusterCronOptions>): Promise<object[]> {
  await stage.start(() => [[ClusterCron('0 * * * * *', { name: 'job', ...options })]]);
  const events: object[] = [];
  for (const node of stage.cluster.nodes)
    for (const type of ['cronMissed', 'cronInterrupted'] as const)
      node.get(ClusterEvents).subscribe(type, (event) => void events.push(event), 'test');
  return events;
}

describe.each(['answer', 'request'] as const)('C4: while each %s of a write is lost', (loses) => {
  async function loseWrites(act: () => Promise<void>): Promise<void> {
    const { cluster } = stage;
    cluster.engine.fault = ({ part, type }) => (part === 'store' && type === 'write' ? { loses } : undefined);
    await act();
    await cluster.advance(15_000);
    cluster.engine.fault = undefined;
    await cluster.advance(5_000);
  }

  it.each([
    ['once', 2],
    ['skip', 3],
  ] as const)('reports the ticks that %s drops, once', async (missed, count) => {
    const events = await start({ missed });
    await loseWrites(() => stage.cluster.skip(180_000));
    expect(events).toMatchObject([{ type: 'cronMissed', missed: count }]);
  });

  it.each([
    ['atLeastOnce', true],
    ['atMostOnce', false],
  ] as const)('reports an interruption with %s, once', async (guarantee, isRepeated) => {
    const events = await start({ guarantee });
    stage.work = aborted;
    await stage.until(() => stage.ticks.length > 0);
    stage.work = () => undefined;
    await loseWrites(() => stage.leader.stop());
    expect(events).toMatchObject([{ type: 'cronInterrupted', isRepeated }]);
  });
});

it('C4: the next leader reports the ticks that a node has dropped just before its end', async () => {
  const events = await start({ missed: 'skip' });
  const { cluster } = stage;
  cluster.engine.fault = ({ part, type }) =>
    part === 'store' && type === 'write' ? { loses: 'answer' } : undefined;
  await cluster.skip(180_000);
  await cluster.advance(5_000);
  expect(events).toEqual([]);
  await stage.leader.stop();
  cluster.engine.fault = undefined;
  await cluster.advance(20_000);
  expect(events).toMatchObject([{ type: 'cronMissed', missed: 3 }]);
});

it('N7: warns while only the writes keep failing, but not of a single one', async () => {
  await stage.start(() => []);
  const { cluster, leader } = stage;
  const write = () => cluster.finish(leader.store.set('key', 1));
  cluster.engine.fault = ({ part, type }) =>
    part === 'store' && type === 'write' ? { loses: 'request' } : undefined;
  for (const warnings of [0, 1]) {
    await expect(write()).rejects.toMatchObject({ code: 'CLUSTER_STORE_UNAVAILABLE' });
    await cluster.advance(10_000);
    expect(stage.warnings('CLUSTER_ENGINE_FAILED')).toHaveLength(warnings);
  }
  cluster.engine.fault = undefined;
  await write();
  expect(stage.warnings('CLUSTER_ENGINE_FAILED')).toEqual([]);
});
