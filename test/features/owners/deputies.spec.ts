/** An API and a worker each run the leader-only methods that only they have (L24). */
import { Injectable, type Provider } from '@nestjs/common';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCron,
  ClusterLeadership,
  ClusterTick,
  LeaderOnly,
  LeadershipAcquiredEvent,
  OnLeadershipAcquired,
  OnLeadershipLost,
  OnStoreWritten,
  StoreWrittenEvent,
} from '@nest-cluster/core';
import { Deputies } from '@nest-cluster/protocol';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { checkRule, replaceMethod } from '../store/rules.fixture.js';
import { BACKENDS, type Backend } from './accounts.fixture.js';
import { unwrapLeadership } from '@nest-cluster/core/internal';

interface Term {
  readonly what: string;
  readonly node: string;
  readonly token: number;
  readonly signal: AbortSignal;
}

let cluster: ClusterTestingModule;
let [terms, doubles, seen, ends]: [Term[], string[], string[], string[]] = [[], [], [], []];
afterEach(() => cluster.close());

const findRunner = (what: string): string | undefined =>
  terms.find((term) => term.what === what && !term.signal.aborted)?.node;

@Injectable()
class Work {
  constructor(
    protected readonly self: Cluster,
    protected readonly leadership: ClusterLeadership,
  ) {}

  /** `rival` must not run at the same time either. */
  protected async hold(
    what: string,
    { token, signal }: LeadershipAcquiredEvent,
    rival = what,
  ): Promise<void> {
    if (findRunner(what) ?? findRunner(rival)) doubles.push(what);
    terms.push({ what, token, signal, node: this.self.self.name });
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
  }
}

@Injectable()
class Sessions extends Work {
  @OnLeadershipAcquired()
  sweep(event: LeadershipAcquiredEvent): Promise<void> {
    return this.hold('sweep', event);
  }
}

@Injectable()
class Invoices extends Work {
  @OnLeadershipAcquired()
  poll(event: LeadershipAcquiredEvent): Promise<void> {
    return this.hold('poll', event);
  }

  @OnLeadershipLost()
  end(): void {
    ends.push(this.self.self.name);
  }

  @ClusterCron('*/10 * * * * *', { name: 'bill' })
  @LeaderOnly()
  bill({ scheduledAt }: ClusterTick): void {
    seen.push(`tick ${scheduledAt}`);
  }

  @OnStoreWritten('order:*')
  @LeaderOnly()
  book({ key }: StoreWrittenEvent): void {
    seen.push(key);
  }

  @LeaderOnly({ forward: true })
  async describe(): Promise<unknown[]> {
    const { leadership } = this;
    await Promise.resolve();
    return [
      this.self.self.name,
      leadership.isLeader(),
      leadership.signal.aborted,
      await leadership.runAsLeader((_, token) => token),
      leadership.token,
    ];
  }
}

/** Only its class differs from `Sessions.sweep()`. */
@Injectable()
class Logins extends Work {
  @OnLeadershipAcquired()
  sweep(event: LeadershipAcquiredEvent): Promise<void> {
    return this.hold('renamed', event, 'sweep');
  }
}

async function start(backend: Backend, nodes: readonly string[], worker: Provider = Invoices): Promise<void> {
  [terms, doubles, seen, ends] = [[], [], [], []];
  cluster = await ClusterTestingModule.start({
    seed: 1,
    backend,
    nodes,
    module: (node, name) => ({ imports: [node], providers: [/@a/.test(name) ? Sessions : worker] }),
  });
}

const KINDS = ['api@a1', 'api@a2', 'api@a3', 'worker@w1', 'worker@w2'];
const isApi = (node: TestNode | undefined): boolean => node?.name.includes('@a') === true;

async function letApiLead(): Promise<void> {
  while (!isApi(cluster.leader)) {
    const api = cluster.nodes.find((node) => node.isRunning && isApi(node));
    for (const node of cluster.nodes.filter(({ isRunning }) => isRunning))
      unwrapLeadership(node.leadership).deferToOthers(node !== api, 'heir');
    cluster.leader?.leadership.stepDown();
    await cluster.advance(3_000);
  }
}

const awaitBoth = (ms: number): Promise<void> =>
  cluster.eventually('both kinds work', () => findRunner('sweep') && findRunner('poll'), ms);

function cutOff(name: string | undefined): void {
  cluster.split(
    [name ?? ''],
    KINDS.filter((each) => each !== name),
  );
}

describe.each(BACKENDS)('on the backend %s', (backend) => {
  it('both kinds work within a minute, and miss no tick and no event through handovers, with tokens that never fall', async () => {
    await start(backend, KINDS);
    await letApiLead();
    await awaitBoth(45_000);
    const acts = [
      () => cluster.leader?.leadership.stepDown(),
      async () => {
        const deputy = cluster.node(findRunner('poll') ?? '');
        await deputy.stop();
        await deputy.start();
      },
      letApiLead,
      async () => {
        const { leader } = cluster;
        await leader?.stop();
        await leader?.start();
      },
    ];
    seen = [];
    for (const [at, act] of acts.entries()) {
      await cluster.finish(cluster.node('api@a1').store.set(`order:${at}`, at));
      await act();
      await awaitBoth(5_000);
      await cluster.advance(15_000);
    }
    const ticks = seen.filter((each) => each.startsWith('tick')).map((each) => Number(each.slice(5)));
    expect(ticks.length).toBeGreaterThanOrEqual(6);
    expect(ticks).toEqual(ticks.map((_, at) => (ticks[0] ?? 0) + at * 10_000));
    expect(seen.filter((each) => each.startsWith('order'))).toEqual(acts.map((_, at) => `order:${at}`));
    const polls = terms.filter(({ what }) => what === 'poll');
    expect(polls.map(({ token }) => token)).toEqual(
      polls.map(({ token }) => token).toSorted((one, other) => one - other),
    );
    expect([doubles, ends]).toEqual([[], polls.slice(0, -1).map(({ node }) => node)]);
  });

  it('a call finds the deputy, and sees its term', async () => {
    await start(backend, KINDS);
    await letApiLead();
    await awaitBoth(45_000);
    await cluster.advance(1_500);
    const { token } = cluster.leader?.leadership ?? {};
    for (const worker of cluster.nodes.filter((node) => !isApi(node))) {
      expect(await cluster.finish(worker.get(Invoices).describe())).toEqual([
        findRunner('poll'),
        true,
        false,
        token,
        token,
      ]);
      expect(worker.leadership.isLeader()).toBe(false);
    }
  });

  checkRule(
    'a deputy that is cut off has ended before the next one begins, with a greater token',
    async () => {
      await start(backend, KINDS);
      await letApiLead();
      await awaitBoth(45_000);
      const last = terms.findLast(({ what }) => what === 'poll');
      cutOff(last?.node);
      await cluster.advance(30_000);
      expect(doubles).toEqual([]);
      expect(terms.findLast(({ what }) => what === 'poll')?.token).toBeGreaterThan(last?.token ?? Infinity);
      cluster.heal();
    },
    {
      'a lapsed lease is forgotten': async () =>
        void jest.spyOn(Deputies.prototype, 'expire').mockImplementation(function (this: Deputies, now) {
          const leases = Reflect.get(this, 'leases') as Map<string, { until: number }>;
          for (const [method, { until }] of leases) if (now >= until) leases.delete(method);
        }),
    },
  );

  checkRule(
    'a leader that steps down keeps its lease for a deputy that is cut off',
    async () => {
      await start(backend, KINDS);
      await letApiLead();
      await awaitBoth(45_000);
      const deputy = findRunner('poll');
      const other = cluster.nodes.find((node) => !isApi(node) && node.name !== deputy);
      for (const node of cluster.nodes)
        unwrapLeadership(node.leadership).deferToOthers(node !== other, 'heir');
      await cluster.advance(1_000);
      cutOff(deputy);
      cluster.leader?.leadership.stepDown();
      await cluster.advance(20_000);
      expect([doubles, findRunner('poll')]).toEqual([[], other?.name]);
      cluster.heal();
    },
    { 'the leader does not wait': replaceMethod('Appointments', 'holdLease', () => () => undefined) },
  );

  it('a leader that is cut off takes the term of its deputy with it', async () => {
    await start(backend, KINDS);
    await letApiLead();
    await awaitBoth(45_000);
    cutOff(cluster.leader?.name);
    await cluster.advance(15_000);
    await awaitBoth(5_000);
    expect(doubles).toEqual([]);
    cluster.heal();
  });
});

it('a deputy whose handler keeps failing leaves it to another one, and the last one rests (L23)', async () => {
  const tried: string[] = [];
  @Injectable()
  class Broken extends Work {
    @OnLeadershipAcquired()
    poll(): void {
      if (tried.at(-1) !== this.self.self.name) tried.push(this.self.self.name);
      throw new Error('no route to the feed');
    }
  }
  await start('engine', KINDS, Broken);
  await letApiLead();
  tried.length = 0;
  await cluster.advance(300_000);
  expect(tried.toSorted()).toEqual(['worker@w1', 'worker@w2']);
});

it('two kinds with one base name work after ten minutes, and a deploy does not start that wait again', async () => {
  await start('engine', ['shop@a1', 'shop@w1']);
  await cluster.advance(9 * 60_000);
  expect(terms).toHaveLength(1);
  await awaitBoth(70_000);
  for (const node of cluster.nodes) {
    await node.stop();
    await node.start();
    await awaitBoth(10_000);
  }
  expect(doubles).toEqual([]);
});

checkRule(
  'a method that looks renamed never runs beside its predecessor',
  async () => {
    await start('engine', ['shop@a1', 'shop@w1'], Logins);
    await cluster.advance(12 * 60_000);
    expect([terms.length, doubles]).toEqual([1, []]);
  },
  {
    'any method may run': async () =>
      void jest.spyOn(Deputies.prototype as unknown as { mayRun(): boolean }, 'mayRun').mockReturnValue(true),
  },
);

it('a timer of one kind makes up for a tick that a timer of the other kind has run', async () => {
  const ticks: string[] = [];
  @Injectable()
  class Purge {
    @Cron('* * * * *')
    @LeaderOnly()
    purge(): void {
      ticks.push('purge');
    }
  }
  @Injectable()
  class Dunning {
    @Cron('* * * * *')
    @LeaderOnly()
    remind(): void {
      ticks.push('remind');
    }
  }
  cluster = await ClusterTestingModule.start({
    now: '2030-06-01T02:00:10Z',
    backend: 'engine',
    nodes: KINDS,
    module: (node, name) => ({
      imports: [node, ScheduleModule.forRoot()],
      providers: [/@a/.test(name) ? Purge : Dunning],
    }),
  });
  await letApiLead();
  await cluster.advance(120_000 - (cluster.now % 60_000) - 1_000);
  ticks.length = 0;
  // The lease of the deputy outlasts the tick, while the leader cannot claim its own.
  const { leader } = cluster;
  cutOff(leader?.name);
  await cluster.advance(30_000);
  expect(ticks.toSorted()).toEqual(['purge', 'remind']);
  cluster.heal();
});
