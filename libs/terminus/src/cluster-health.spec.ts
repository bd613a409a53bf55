import { HealthIndicatorService } from '@nestjs/terminus';
import type { Cluster, ClusterLeadership, ClusterStore } from '@nest-cluster/core';
import { ClusterHealthIndicator } from './cluster-health.indicator.js';
import type { ClusterHealthExpectations } from './cluster-health.js';

const LEADER = { name: 'a@test', incarnation: '1', token: 7 };

/** State of a simulated node. */
interface Scene {
  readonly state?: 'green' | 'yellow' | 'red';
  readonly current?: number;
  readonly leader?: typeof LEADER | null;
  readonly storeReady?: boolean;
  readonly isMember?: boolean;
  readonly hasJoined?: boolean;
  readonly loss?: string;
  readonly isStarted?: boolean;
  readonly isDegraded?: boolean;
  /** The node that does not vote yet: this one, or another. */
  readonly silent?: 'a@test' | 'b@test';
  readonly counters?: () => Promise<{ mainThreadLagSeconds: number }>;
}

function indicator(scene: Scene, service = new HealthIndicatorService()): ClusterHealthIndicator {
  const cluster = {
    state: scene.state ?? 'green',
    size: { expected: 3, current: scene.current ?? 3 },
    isMember: scene.isMember ?? true,
    hasJoined: scene.hasJoined ?? true,
    voters: { margin: 1 },
    warnings: scene.loss === undefined ? [] : [{ code: 'CLUSTER_DECISIONS_LOST', message: scene.loss }],
    isStarted: scene.isStarted ?? true,
    self: { status: scene.isDegraded === true ? 'degraded' : 'up', abstaining: scene.silent === 'a@test' },
    nodes: ['a@test', 'b@test'].map((name) => ({ name, abstaining: scene.silent === name })),
    counters: scene.counters ?? (() => Promise.resolve({ mainThreadLagSeconds: 0.012 })),
  };
  const leader = scene.leader === undefined ? LEADER : scene.leader;
  const leadership = { leader, guarantee: 'engine', limits: ['Two nodes may lead.'] };
  const store = { ready: scene.storeReady ?? true };
  return new ClusterHealthIndicator(
    service,
    cluster as unknown as Cluster,
    leadership as unknown as ClusterLeadership,
    store as unknown as ClusterStore,
  );
}

describe('ClusterHealthIndicator', () => {
  it('includes the state of the cluster', async () => {
    await expect(indicator({}).isHealthy('cluster')).resolves.toEqual({
      cluster: {
        status: 'up',
        state: 'green',
        size: { expected: 3, current: 3 },
        leader: 'a@test',
        guarantee: 'engine',
        limits: ['Two nodes may lead.'],
        lag: 12,
        margin: 1,
        storeReady: true,
      },
    });
  });

  it.each<[string, Scene, ClusterHealthExpectations, string, RegExp]>([
    ['yellow is degraded', { state: 'yellow', current: 2 }, {}, 'degraded', /2 of 3 nodes/],
    [
      'yellow while a node does not vote yet',
      { state: 'yellow', silent: 'b@test' },
      {},
      'degraded',
      /b@test will vote/,
    ],
    ['yellow with all nodes is because of the store', { state: 'yellow' }, {}, 'degraded', /store/],
    [
      'yellow is down if green is expected',
      { state: 'yellow', current: 2 },
      { state: 'green' },
      'down',
      /2 of 3/,
    ],
    ['red is down', { state: 'red', current: 1 }, {}, 'down', /no quorum: 1 of 3/],
    ['a missing leader is fine', { leader: null }, {}, 'up', /^$/],
    [
      'a missing leader is down if one is expected',
      { leader: null },
      { leader: true },
      'down',
      /there is no leader/,
    ],
    ['a missing store is fine', { storeReady: false }, {}, 'up', /^$/],
    [
      'a missing store is down if it is expected',
      { storeReady: false },
      { storeReady: true },
      'down',
      /store/,
    ],
    ['a reported loss is degraded (V5)', { loss: 'two clusters' }, {}, 'degraded', /two clusters/],
    ['an application that lags is degraded', { isDegraded: true }, {}, 'degraded', /no progress/],
    ['a node that is not in the cluster is down', { isMember: false }, {}, 'down', /not in the cluster/],
  ])('%s', async (_, scene, expected, status, message) => {
    const { cluster } = await indicator(scene).isHealthy('cluster', expected);
    expect(cluster.status).toBe(status);
    expect(cluster.message ?? '').toMatch(message);
  });

  it.each<[string, Scene, string]>([
    ['green', {}, 'up'],
    ['yellow', { state: 'yellow' }, 'up'],
    ['red', { state: 'red' }, 'down'],
    ['without the store', { storeReady: false }, 'down'],
    ['without the conditional entries (V3)', { hasJoined: false }, 'down'],
    ['leaving', { isMember: false }, 'down'],
    ['while it does not vote yet (L4)', { state: 'yellow', silent: 'a@test' }, 'down'],
    ['while another node does not vote yet', { state: 'yellow', silent: 'b@test' }, 'up'],
  ])('is ready or not: %s', async (_, scene, status) => {
    expect((await indicator(scene).isReady('cluster')).cluster.status).toBe(status);
  });

  it.each<[string, Scene, string]>([
    ['without a quorum', { state: 'red', current: 1 }, 'up'],
    ['before the start', { isStarted: false, isMember: false }, 'up'],
    ['after it has left', { isMember: false }, 'up'],
    ['with a failed control plane', { counters: () => Promise.reject(new Error('gone')) }, 'down'],
    ['with a control plane that does not answer', { counters: () => new Promise(() => undefined) }, 'down'],
  ])('is live or not: %s', async (_, scene, status) => {
    jest.useFakeTimers();
    const answer = indicator(scene).isLive('cluster');
    await jest.advanceTimersByTimeAsync(2_000);
    jest.useRealTimers();
    expect((await answer).cluster.status).toBe(status);
  });

  it('is up if terminus does not support degraded, with the same message', async () => {
    const eleven = {
      check: (key: string) => ({
        up: (data: object) => ({ [key]: { ...data, status: 'up' } }),
        down: (data: object) => ({ [key]: { ...data, status: 'down' } }),
      }),
    };
    const scene = { state: 'yellow', current: 2 } as const;
    const { cluster } = await indicator(scene, eleven as unknown as HealthIndicatorService).isHealthy(
      'cluster',
    );
    expect(cluster).toMatchObject({ status: 'up', state: 'yellow', message: '2 of 3 nodes are up' });
  });
});
