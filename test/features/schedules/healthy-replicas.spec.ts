/** A healthy replica is neither idled nor blamed, and a broken one still fails no backlog (C17). */
import { OnClusterSchedule } from '@nest-cluster/core';
import { aborted } from '../jobs/jobs.fixture.js';
import { BacklogStage } from './backlog.fixture.js';

let stage: BacklogStage;
const fail = () => Promise.reject(new Error('the storage answered 503'));
const isBlamed = () => stage.warnings('CLUSTER_JOB_FAILING').join().includes('keep failing on');

/** Returns the name of the one node that has free slots. */
async function fillOthers(options: object): Promise<string> {
  await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', concurrency: 3, ...options }));
  const idle = stage.cluster.nodes.find((node) => !node.isLeader)!;
  await idle.stop();
  stage.work = aborted;
  await stage.add(6, { delay: 0 }, 'long');
  await stage.until(() => stage.ticks.length === 6);
  await idle.start();
  await stage.cluster.advance(3_000);
  return idle.name;
}

describe.each(['the index', 'an engine', 'a mesh'] as const)('with %s', (setup) => {
  beforeEach(() => void (stage = new BacklogStage(setup)));
  afterEach(() => stage.cluster.close());

  it.each([0, 6])('a short outage beside %d long runs leaves no slot idle', async (before) => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any' }));
    const begin = stage.cluster.now + 4_000;
    const begun = new Set<string>();
    stage.work = (tick) =>
      tick.at >= begin && tick.at < begin + 2_000 ? fail() : (begun.add(tick.id), aborted(tick));
    await stage.add(before);
    for (let at = 0; at < 27 - before; at++) await stage.add(1, { at: begin + at * 400 }, `export${at}`);
    await stage.cluster.advance(24_000);
    expect([begun.size, isBlamed()]).toEqual([27, false]);
  });

  it.each([
    [3, {}],
    [3, { threshold: 10_000 }],
    [3, { threshold: 5_000 }],
    [1, { threshold: 4_000 }],
    [1, { threshold: 20_000, attempts: 2 }],
  ])('%d retries with %j do not wait for full replicas', async (count, options) => {
    await fillOthers(options);
    stage.work = (tick) => (tick.attempt === 1 ? fail() : stage.lasting(0)(tick));
    await stage.add(count);
    await stage.cluster.advance(20_000);
    expect(stage.done).toHaveLength(count);
  });

  it('a node that fails alone makes no last attempt while the others are full', async () => {
    await fillOthers({ attempts: 3 });
    stage.work = fail;
    await stage.add(4);
    await stage.cluster.advance(400_000);
    expect(
      stage.ticks
        .slice(6)
        .map(({ attempt }) => attempt)
        .sort((a, b) => a - b),
    ).toEqual([1, 1, 1, 1, 2, 2]);
  });

  it('a node whose probe has failed in an outage still has an attempt to prove that it works', async () => {
    await fillOthers({ attempts: 3, threshold: '10m' });
    const until = stage.cluster.now + 60_000;
    stage.work = (tick) => (tick.at < until ? fail() : stage.lasting(0)(tick));
    await stage.add(3);
    await stage.awaitDone(3, 320_000);
    expect(stage.ticks).toHaveLength(6 + 7);
  });

  it('ticks that fail on all nodes get no node named', async () => {
    await stage.startWith(OnClusterSchedule('mail', { runOn: 'any' }));
    stage.work = (tick) => ((tick.data as number) % 10 < 3 ? fail() : undefined);
    for (let at = 0; at < 16; at++) await stage.add(1, { delay: at * 5_000, data: at }, `hook${at}`);
    for (let second = 0; second < 80; second++) {
      await stage.cluster.advance(1_000);
      expect(isBlamed()).toBe(false);
    }
  });

  it.each([{}, { attempts: 1 }])(
    'a broken node with %j is named long before the backlog ends',
    async (options) => {
      await stage.startWith(OnClusterSchedule('mail', { runOn: 'any', concurrency: 2, ...options }));
      const healthy = stage.lasting(2_000);
      stage.work = (tick) => (tick.node === 'shop@b' ? fail() : healthy(tick));
      await stage.add(200);
      await stage.cluster.advance(20_000);
      expect(stage.warnings('CLUSTER_JOB_FAILING')[0]).toContain('keep failing on shop@b, but');
    },
  );
});
