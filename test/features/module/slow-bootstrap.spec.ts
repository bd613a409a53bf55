/** A bootstrap hook may block the event loop for longer than the lease for which the start has waited. */
import { Test } from '@nestjs/testing';
import { ClusterLeadership, ClusterModule } from '@nest-cluster/core';
import { isolatedCluster, VirtualTime } from '@nest-cluster/testing';

it.each([
  ['a mesh', {}],
  ['an engine', { schedules: 'indexed' as const }],
])('an isolated node of %s leads when init() resolves after a blocking hook', async (_, options) => {
  const time = new VirtualTime();
  // Unlike in `skip()`, no timer fires before the next hook.
  const onApplicationBootstrap = () => void (time['mono'] += 6_000);
  const app = await Test.createTestingModule({
    imports: [ClusterModule.forRoot(isolatedCluster({ runtime: time.runtime, ...options }))],
    providers: [{ provide: 'slow', useValue: { onApplicationBootstrap } }],
  }).compile();
  app.useLogger(false);
  try {
    // `finish()` lets more time pass after its promise has settled.
    expect(await time.finish(app.init().then(() => app.get(ClusterLeadership).isLeader()))).toBe(true);
  } finally {
    await time.finish(app.close());
  }
});
