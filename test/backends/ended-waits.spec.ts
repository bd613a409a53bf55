/** Z10: a wait for a lock, a permit or a turn inside a run ends with that run. */
import {
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterRateLimiter,
  OnClusterSchedule,
  type ClusterScheduleOptions,
} from '@nest-cluster/core';
import type { TestNode } from '@nest-cluster/testing';
import { JobStage, type SeenTick } from '../features/jobs/jobs.fixture.js';
import { checkRule, outcomeOf, replaceMethod } from '../features/store/rules.fixture.js';

type Wait = (node: TestNode, options?: { readonly signal?: AbortSignal }) => Promise<unknown>;

/** The lock, both permits and the rate limit are taken for so long. */
const BUSY_MS = 90_000;
const LONG = { waitMs: 2 * BUSY_MS };
const RATE = { limit: 1, intervalMs: BUSY_MS, ...LONG };
const lock: Wait = (node, options) => node.get(ClusterLocks).run('mail', () => 0, { ...LONG, ...options });
const turn: Wait = (node, options) => node.get(ClusterRateLimiter).take('mail', { ...RATE, ...options });
const permit: Wait = (node, options) =>
  node.get(ClusterLocks).run('line', () => 0, { permits: 2, ...LONG, ...options });

const DETACH = replaceMethod('ClusterRateLimiter', 'take', (take, [key]) =>
  take(key, { ...RATE, signal: new AbortController().signal }),
);

let stage: JobStage;
let outcomes: unknown[];
const nodeOf = ({ node }: SeenTick): TestNode => stage.cluster.node(node);
const note = async (wait: Promise<unknown>): Promise<void> => void outcomes.push(await outcomeOf(wait));
const cancel = () => stage.call((crons) => crons.cancel('mail', 'a'));

async function beginRun(work: JobStage['work'], options: ClusterScheduleOptions = {}): Promise<void> {
  [stage, outcomes] = [new JobStage({ logger: false }), []];
  stage.work = (tick) => stage.ticks.length === 1 && work(tick);
  await stage.start(() => [[OnClusterSchedule('mail', options)]]);
  const other = stage.cluster.nodes.find(({ isLeader }) => !isLeader) as TestNode;
  for (const [key, permits] of [
    ['mail', 1],
    ['line', 2],
    ['line', 2],
  ] as const)
    await stage.cluster.finish(other.get(ClusterLocks).acquire(key, { permits, holdMaxMs: BUSY_MS }));
  await stage.cluster.finish(turn(other));
  await stage.call((crons) => crons.schedule('mail', { name: 'a', delay: 0 }));
  await stage.until(() => stage.ticks.length === 1);
  await stage.cluster.advance(500);
}

async function awaitOutcomes(): Promise<readonly unknown[]> {
  await stage.cluster.advance(BUSY_MS + 5_000);
  return outcomes;
}

afterEach(() => stage.cluster.close());

describe.each([
  ['a lock', lock],
  ['a permit', permit],
  ['a turn', turn],
])('the wait for %s', (_, wait) => {
  checkRule(
    'ends when the run is cancelled',
    async () => {
      await beginRun((tick) => note(wait(nodeOf(tick))));
      await cancel();
      expect(await awaitOutcomes()).toEqual(['CLUSTER_STOPPED']);
    },
    wait === turn ? { 'a wait knows nothing of its run': DETACH } : {},
  );

  it('ends when the run times out', async () => {
    await beginRun((tick) => note(wait(nodeOf(tick))), { timeoutMs: 2_000 });
    expect(await awaitOutcomes()).toEqual(['CLUSTER_CALL_TIMEOUT']);
  });

  it('goes on with a signal of its own', async () => {
    await beginRun((tick) => note(wait(nodeOf(tick), { signal: new AbortController().signal })));
    await cancel();
    expect(await awaitOutcomes()).toEqual(['done']);
  });
});

it('a wait ends on a node that is cut off, whose run another node takes over', async () => {
  await beginRun((tick) => note(turn(nodeOf(tick))));
  const cut = stage.ticks[0]!.node;
  stage.cluster.split(
    stage.nodes.filter((name) => name !== cut),
    [cut],
  );
  expect(await awaitOutcomes()).toEqual([expect.stringMatching(/^CLUSTER_(NOT_LEADER|LEASE|MINORITY)/)]);
  expect(new Set(stage.ticks.map(({ node }) => node)).size).toBe(2);
});

it('a finally takes its lock, also if the run times out after its cancellation', async () => {
  const work = async (tick: SeenTick): Promise<void> => {
    try {
      await turn(nodeOf(tick));
    } finally {
      await note(lock(nodeOf(tick)));
    }
  };
  await beginRun(work, { timeoutMs: 10_000 });
  await cancel();
  expect(await awaitOutcomes()).toEqual(['done']);
});

it('a run that has cancelled its own schedule goes on waiting', async () => {
  await beginRun((tick) =>
    Promise.all([note(turn(nodeOf(tick))), nodeOf(tick).get(ClusterCrons).cancel('mail', 'a')]),
  );
  expect(await awaitOutcomes()).toEqual(['done']);
});

it('a wait outside of the run goes on', async () => {
  await beginRun((tick) => note(lock(nodeOf(tick))));
  void note(turn(nodeOf(stage.ticks[0]!)));
  await cancel();
  expect(await awaitOutcomes()).toEqual(['CLUSTER_STOPPED', 'done']);
});

describe('when the leader steps down', () => {
  async function stepDown(options: ClusterScheduleOptions): Promise<void> {
    await beginRun((tick) => note(turn(nodeOf(tick))), options);
    stage.leader.get(ClusterLeadership).stepDown();
  }

  it('a run is repeated although it has caught the end of its wait', async () => {
    await stepDown({});
    expect(await awaitOutcomes()).toEqual(['CLUSTER_NOT_LEADER']);
    expect(stage.ticks).toHaveLength(2);
  });

  it('a run that nobody repeats goes on waiting', async () => {
    await stepDown({ guarantee: 'atMostOnce' });
    expect(await awaitOutcomes()).toEqual(['done']);
    expect(stage.ticks).toHaveLength(1);
  });
});
