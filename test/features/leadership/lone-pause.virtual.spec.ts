/** The only node on an engine leads again soon after a pause. Its calls wait for that, unless they hold the next term up. */
import { Injectable } from '@nestjs/common';
import { LeaderOnly, OnLeadershipAcquired } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;

afterEach(() => cluster.close());

it('refuses the leader-only call of an ended task at once, and begins the next task', async () => {
  const steps: string[] = [];

  @Injectable()
  class Feed {
    @OnLeadershipAcquired()
    async follow({ signal }: { signal: AbortSignal }): Promise<void> {
      steps.push('began');
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await this.save().catch(({ code }) => steps.push(code));
    }

    @LeaderOnly()
    async save(): Promise<void> {}
  }

  cluster = await ClusterTestingModule.start({
    seed: 1,
    backend: 'engine',
    nodes: ['shop@a'],
    module: (node) => ({ imports: [node], providers: [Feed] }),
  });
  await cluster.advance(5_000);
  await cluster.skip(30_000);
  await cluster.advance(1_000);
  expect(steps).toEqual(['began', 'CLUSTER_NOT_LEADER', 'began']);
});
