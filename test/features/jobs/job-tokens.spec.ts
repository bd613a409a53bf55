/** The fencing tokens of runs that begin before the first election of a restarted cluster. */
import { OnClusterSchedule } from '@nest-cluster/core';
import { JobStage } from './jobs.fixture.js';

let stage: JobStage;
beforeEach(() => (stage = new JobStage({ backend: 'engine' })));
afterEach(() => stage.cluster.close());

async function runSchedule(): Promise<number> {
  const { ticks, cluster } = stage;
  const { length } = ticks;
  await stage.call((crons) => crons.schedule('mail', { name: 'ada', at: cluster.now }));
  await stage.until(() => ticks.length > length);
  await cluster.advance(100);
  return ticks[length]!.token;
}

describe.each(['leader', 'any'] as const)('the token of a handler that runs on %s', (runOn) => {
  it.each(['an earlier time', 'no data'])('grows after the engine has returned to %s', async (state) => {
    await stage.start(() => [[OnClusterSchedule('mail', { runOn })]]);
    const { cluster } = stage;
    const restore = cluster.engine!.cutReplica();
    await stage.restart(stage.leader);
    const before = await runSchedule();
    await cluster.advance(30_000);
    for (const node of cluster.nodes) await node.stop();
    if (state === 'no data') cluster.engine!.restart('empty');
    else restore();
    for (const node of cluster.nodes) await node.start();
    const early = await runSchedule();
    expect(early).toBeGreaterThan(before);
    await cluster.settled();
    expect(await runSchedule()).toBeGreaterThanOrEqual(early);
  });
});

it('grows on a node that could join only after a term which the engine has lost', async () => {
  stage.nodes = ['shop@a', 'shop@b'];
  await stage.start(() => [[OnClusterSchedule('mail', { runOn: 'any' })]]);
  const { cluster, leader: late } = stage;
  const other = cluster.nodes.find((node) => node !== late)!;
  await late.stop();
  await other.stop();
  cluster.split([other.name], [late.name]);
  await late.start();
  await cluster.advance(1_000);
  await other.start();
  await stage.until(() => other.isLeader);
  const before = other.leadership.token;
  await other.stop();
  cluster.engine!.restart('empty');
  cluster.heal();
  await stage.until(() => late.store.ready);
  expect(await runSchedule()).toBeGreaterThan(before);
});

it('grows on a node that starts after a fail-over, whose replica lists a dead leader as up', async () => {
  stage.nodes = ['shop@a', 'shop@b', 'shop@c'];
  await stage.start(() => [[OnClusterSchedule('mail', { runOn: 'any' })]]);
  const { cluster, leader: dead } = stage;
  const [other, late] = cluster.nodes.filter((node) => node !== dead);
  await late!.stop();
  await cluster.advance(1_000);
  const failOver = cluster.engine!.cutReplica();
  await dead.stop();
  await stage.until(() => other!.isLeader);
  const before = other!.leadership.token;
  await other!.stop();
  failOver();
  await late!.start();
  expect(await runSchedule()).toBeGreaterThanOrEqual(before);
});
