/** No setup has two leaders by default: an unsafe one is refused (L16), and an empty list founds no cluster (D6). */
import { Injectable, Module, Scope, type ModuleMetadata, type Provider } from '@nestjs/common';
import { LazyModuleLoader } from '@nestjs/core';
import { TerminusModule } from '@nestjs/terminus';
import { Test, type TestingModule } from '@nestjs/testing';
import { PrometheusModule } from '@willsoto/nestjs-prometheus';
import {
  Cluster,
  ClusterCron,
  ClusterCrons,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  combine,
  LeaderOnly,
  OnClusterMessage,
  OnClusterSchedule,
  OnElectionAcquired,
  OnLeadershipAcquired,
  OnNodeUp,
  registerLease,
  registryStrategy,
  type ClusterOptions,
  type ClusterStrategy,
  type ContactRegistry,
} from '@nest-cluster/core';
import { ClusterManagementModule } from '@nest-cluster/management';
import { ClusterMetricsModule } from '@nest-cluster/prometheus';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { ClusterTestingModule, isolatedCluster, MemoryLeaseServer } from '@nest-cluster/testing';
import { time } from '../../support/virtual-nodes.js';
import { checkRule, outcomeOf, replaceMethod } from '../store/rules.fixture.js';

const secret = 'a'.repeat(32);
const silent: ClusterStrategy = { name: 'silent', discover: () => Promise.resolve([]) };
const listing: ClusterStrategy = { ...silent, listsAll: true };

function providerWith(decorator: MethodDecorator, scope = Scope.DEFAULT): new () => object {
  @Injectable({ scope })
  class Billing {
    @decorator
    async charge(): Promise<void> {}
  }
  return Billing;
}

const job = ClusterCron('0 * * * *', { name: 'charge' }) as MethodDecorator;
const JOB = { providers: [providerWith(job)] };
const apps: TestingModule[] = [];

async function start(options: ClusterOptions, metadata: ModuleMetadata = {}): Promise<TestingModule> {
  const own = isolatedCluster({ runtime: time.runtime, size: undefined, strategy: silent, ...options });
  const imports = [ClusterModule.forRoot(own), ...(metadata.imports ?? [])];
  const app = await Test.createTestingModule({ ...metadata, imports }).compile();
  app.useLogger(false);
  await time.finish(app.init());
  apps.push(app);
  return app;
}

afterEach(async () => {
  process.env['NODE_ENV'] = 'test';
  for (const app of apps.splice(0)) await time.finish(app.close());
});

describe('L16: a mesh that cannot rule out a second leader', () => {
  @Injectable()
  class Poller {
    constructor(readonly leadership: ClusterLeadership) {}
  }

  it.each<[string, Provider]>([
    ['a job', providerWith(job)],
    ['a request-scoped job', providerWith(job, Scope.REQUEST)],
    ['a job from a factory', { provide: 'billing', useFactory: () => new (providerWith(job))() }],
    ['a handler of schedules', providerWith(OnClusterSchedule('charge') as MethodDecorator)],
    ['a leader-only method', providerWith(LeaderOnly())],
    ['a handler of new terms', providerWith(OnLeadershipAcquired() as MethodDecorator)],
    ['a handler of an election', providerWith(OnElectionAcquired('billing') as MethodDecorator)],
    ['a class that injects the leadership', Poller],
  ])('refuses %s', async (_, provider) => {
    await expect(start({ secret }, { providers: [provider] })).rejects.toMatchObject({
      code: 'CLUSTER_OPTIONS_INVALID',
      message: expect.stringMatching(/^(Billing\.charge\(\)|Poller,).* needs one leader/),
    });
  });

  checkRule(
    'lets no two replicas lead that never meet',
    async () => {
      for (const _ of [1, 2]) await outcomeOf(start({ secret }, JOB));
      await time.advance(60_000);
      expect(apps.filter((app) => app.get(ClusterLeadership).isLeader())).toHaveLength(0);
    },
    { 'the setup is not checked': replaceMethod('ApplicationParts', 'checkLeaderWork', () => undefined) },
  );

  it('connects no job of a lazy module', async () => {
    @Module(JOB)
    class Lazy {}
    const app = await start({ secret });
    await app.get(LazyModuleLoader).load(() => Lazy);
    await time.advance(1_000);
    expect(app.get(ClusterCrons).list()).toEqual([]);
  });

  it.each<[string, ClusterOptions]>([
    ['without settings', {}],
    ['with a full list, but without a secret', { strategy: listing }],
    ['with a secret, but without a size', { secret }],
    ['that is insecure', { insecure: true }],
  ])('names the three setups in production %s', async (_, options) => {
    process.env['NODE_ENV'] = 'production';
    await expect(start(options, JOB)).rejects.toThrow(
      /CLUSTER_ENGINE=.*CLUSTER_SIZE=.*CLUSTER_SECRET=.*CLUSTER_STRATEGY=.*stops the old.*CLUSTER_SINGLE_HOST=true/s,
    );
  });

  it.each<[string, string, ClusterOptions]>([
    ['production', 'a size', { secret, size: 3 }],
    ['production', 'a full list', { secret, strategy: listing }],
    ['production', 'named voters', { secret, strategy: { ...silent, voters: () => ['test'] } }],
    ['production', 'a lease', { secret, leadership: registerLease('memory', () => new MemoryLeaseServer()) }],
    ['production', 'a single host', { singleHost: true }],
    ['production', 'a role that never leads', { secret, role: 'observer' }],
    ['development', 'no secret', {}],
    ['development', 'the cluster of a test runner', { secret, cluster: `shop-test-${process.pid}` }],
  ])('is no concern in %s with %s', async (mode, _, options) => {
    process.env['NODE_ENV'] = mode;
    expect((await start(options, JOB)).get(Cluster).isStarted).toBe(true);
  });

  it('starts an application with only events, messages, the store, and our own modules', async () => {
    @Injectable()
    class Cart {
      constructor(readonly store: ClusterStore) {}
      @OnNodeUp()
      greet(): void {}
      @OnClusterMessage('price')
      update(): void {}
    }
    process.env['NODE_ENV'] = 'production';
    const imports = [
      TerminusModule,
      PrometheusModule.register({ defaultMetrics: { enabled: false } }),
      ClusterMetricsModule.forRoot(),
      ClusterManagementModule.forRoot({ token: secret }),
    ];
    const app = await start({ secret }, { imports, providers: [Cart, ClusterHealthIndicator] });
    expect(app.get(ClusterLeadership).guarantee).toBe('best-effort');
  });
});

describe('D6: a list that lacks even this node', () => {
  const late = (read: () => readonly string[]): ClusterStrategy => ({
    ...listing,
    discover: () => Promise.resolve(read()),
    explainEmptyList: () => 'Check the name',
  });
  const leads = (app: TestingModule): boolean => app.get(ClusterLeadership).isLeader();

  it.each<[string, (own: ClusterStrategy) => ClusterStrategy]>([
    ['alone', (own) => own],
    [
      'beside a list that stays empty',
      (own) =>
        combine(
          late(() => []),
          own,
        ).create({}),
    ],
  ])('founds no cluster %s, and is asked again within the interval', async (_, wrap) => {
    const listed: string[] = [];
    const app = await start({ secret, strategy: wrap(late(() => listed)) }, JOB);
    await time.advance(120_000);
    expect(leads(app)).toBe(false);
    listed.push(app.get(Cluster).self.address);
    await time.advance(10_000);
    expect(leads(app)).toBe(true);
  });

  it('stays valid where it is written on purpose', async () => {
    const app = await start({ secret, strategy: listing }, JOB);
    await time.advance(15_000);
    expect(leads(app)).toBe(true);
  });

  checkRule(
    'ends no voter',
    async () => {
      let listed = [1, 2, 3].map((host) => `127.0.0.${host}:20001`);
      const cluster = await ClusterTestingModule.start({
        time: 'virtual',
        options: { size: undefined, lostMajority: 'discovery', strategy: late(() => listed) },
        module: (node) => ({ imports: [node] }),
      });
      try {
        listed = [];
        cluster.split(['node-1'], ['node-2', 'node-3']);
        await cluster.advance(120_000);
        expect(cluster.nodes.filter(({ isLeader }) => isLeader)).toHaveLength(1);
      } finally {
        await cluster.close();
      }
    },
    {
      'an empty list is an answer': replaceMethod('DiscoveryLoop', 'start', (original, [task]) => {
        const { strategy } = task as { strategy: ClusterStrategy };
        return original({ ...(task as object), strategy: { ...strategy, explainEmptyList: undefined } });
      }),
    },
  );

  it.each([
    ['writes slowly', 3_000, true],
    ['loses each entry', 0, false],
  ])('founds no cluster in a registry that %s', async (_, delayMs, keeps) => {
    const entries: string[] = [];
    const sizes: number[] = [];
    const registry: ContactRegistry = {
      put: async (_id, entry) => {
        await new Promise<void>((resolve) => time.runtime.after(delayMs, resolve));
        if (keeps) entries[0] = entry;
      },
      list: () => Promise.resolve(entries).finally(() => sizes.push(entries.length)),
      delete: () => Promise.resolve(),
    };
    const app = await start({ secret, strategy: registryStrategy('memory', () => registry) });
    await time.advance(60_000);
    expect([leads(app), sizes[0]]).toEqual([keeps, Number(keeps)]);
  });
});

it('a node takes an IPv6 address without brackets, as a platform gives it', async () => {
  const app = await start({ secret, advertise: 'fd00:10:244::5', port: 4000 });
  expect(app.get(Cluster).self.address).toBe('[fd00:10:244::5]:4000');
});
