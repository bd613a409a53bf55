/** Tests of applications that import several modules of nest-cluster, and replace one provider or the timers. */
import { Module, type Type } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import {
  Cluster,
  ClusterBus,
  ClusterCrons,
  ClusterDiscovery,
  ClusterEvents,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  LEADER,
  OnClusterMessage,
} from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { TerminusModule } from '@nestjs/terminus';
import { Registry } from 'prom-client';

@Module({
  imports: [
    ClusterModule.forRoot({ name: 'alone', discover: () => Promise.resolve([]) }, { size: 1 }),
    ClusterManagementModule.forRoot({ token: 'token-of-the-test' }),
    ClusterMetricsModule.forRoot({ registry: new Registry() }),
    TerminusModule,
  ],
  providers: [ClusterHealthIndicator],
})
class App {}

const TOKENS: readonly Type[] = [
  Cluster,
  ClusterBus,
  ClusterCrons,
  ClusterDiscovery,
  ClusterEvents,
  ClusterLeadership,
  ClusterLocks,
  ClusterStore,
];

it.each(TOKENS.map((token) => [token.name, token] as const))(
  'an application with a mock of %s starts and closes',
  async (_name, token) => {
    const module = await Test.createTestingModule({ imports: [App] })
      .overrideProvider(token)
      .useValue({})
      .compile();
    const app = module.createNestApplication({ logger: false });
    await expect(app.init()).resolves.toBe(app);
    await expect(app.close()).resolves.toBeUndefined();
  },
);

it('an application with fake timers starts and closes, as docs/guides/testing.md describes', async () => {
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate'] });
  try {
    const module = await Test.createTestingModule({ imports: [App] }).compile();
    const app = module.createNestApplication({ logger: false });
    await expect(app.init()).resolves.toBe(app);
    await expect(app.close()).resolves.toBeUndefined();
  } finally {
    jest.useRealTimers();
  }
});

it('a request to the leader is answered beside an automatic mock of ClusterLeadership', async () => {
  class Prices {
    @OnClusterMessage('price')
    answer(): number {
      return 7;
    }
  }
  const mock = new Proxy({}, { get: (_mock, key) => (key === 'then' ? undefined : jest.fn()) });
  const module = await Test.createTestingModule({ imports: [App], providers: [Prices] })
    .overrideProvider(ClusterLeadership)
    .useValue(mock)
    .compile();
  const app = await module.createNestApplication({ logger: false }).init();
  try {
    expect(await app.get(ClusterBus).request(LEADER, 'price', undefined, { timeoutMs: 3_000 })).toBe(7);
  } finally {
    await app.close();
  }
});
