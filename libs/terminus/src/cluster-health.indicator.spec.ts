import { HealthIndicatorService } from '@nestjs/terminus';
import type { Cluster, ClusterStore } from '@nest-cluster/core';
import { fakeLeadership } from '@nest-cluster/testing';
import { ClusterHealthIndicator } from './index.js';

it('works with a mock of the cluster that knows neither voters nor warnings', async () => {
  const cluster = { state: 'green', size: { expected: 1, current: 1 }, isMember: true, nodes: [] };
  const indicator = new ClusterHealthIndicator(
    new HealthIndicatorService(),
    cluster as unknown as Cluster,
    fakeLeadership(),
    { ready: true } as ClusterStore,
  );
  expect(await indicator.isReady('cluster')).toMatchObject({ cluster: { status: 'up' } });
});
