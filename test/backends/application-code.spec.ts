/** How the cluster calls the application's code, and when: three nodes in virtual time. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { Global, Injectable, Logger, Module, NotFoundException, type Type } from '@nestjs/common';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import {
  ClusterBus,
  ClusterCron,
  ClusterCrons,
  ClusterEvents,
  ClusterLocks,
  ClusterStore,
  keyOf,
  LEADER,
  LeaderOnly,
  OnClusterMessage,
  OnStoreWritten,
  WithLock,
} from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { defer, lastValueFrom, of, retry, Subject, toArray } from 'rxjs';

const YEARLY = '0 0 1 7 *';
const tenant = new AsyncLocalStorage<string>();
let cluster: ClusterTestingModule;
let work: (kind: string, node: string) => unknown;
let hook: (shop: Shop) => unknown;

/** Replaces the method, and copies no metadata. */
const Hiding = (): MethodDecorator => (_target, _key, descriptor: PropertyDescriptor) => {
  const method = descriptor.value;
  descriptor.value = async function (...args: unknown[]) {
    return method.apply(this, args);
  };
};

class OutOfStock extends Error {
  readonly items = ['tea'];
}

@Injectable()
class Shop {
  name = '';

  constructor(
    readonly bus: ClusterBus,
    readonly crons: ClusterCrons,
    readonly store: ClusterStore,
  ) {}

  onApplicationBootstrap() {
    return hook(this);
  }

  @Hiding()
  @OnClusterMessage('order')
  message() {
    return work('message', this.name);
  }

  @OnStoreWritten('order')
  @Hiding()
  written() {
    return work('event', this.name);
  }

  @Hiding()
  @ClusterCron(YEARLY, { name: 'report' })
  job() {
    return work('job', this.name);
  }

  @Hiding()
  @LeaderOnly({ forward: true, errors: [OutOfStock] })
  async forwarded() {
    return work('forwarded', this.name);
  }

  @Cron(YEARLY, { name: 'sweep' })
  @Hiding()
  @LeaderOnly()
  async sweep() {
    return work('sweep', this.name);
  }

  @WithLock('till')
  async locked() {
    return work('locked', this.name);
  }
}

async function start(nodes = ['a', 'b', 'c'], extra: (name: string) => Type[] = () => []): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes,
    module: (node, name) => {
      @Global()
      @Module({ providers: [Shop, ...extra(name)] })
      class ImportedFirst {
        constructor(shop: Shop) {
          shop.name = name;
          shops.set(name, shop);
        }
      }
      @Module({})
      class Scheduling {
        constructor(registry: SchedulerRegistry) {
          registries.set(name, registry);
        }
      }
      return { imports: [ScheduleModule.forRoot(), ImportedFirst, node, Scheduling] };
    },
  });
}

const shops = new Map<string, Shop>();
const registries = new Map<string, SchedulerRegistry>();
const leader = () => cluster.leader as TestNode;
const follower = () => cluster.nodes.find((node) => node !== leader()) as TestNode;
const triggers = {
  message: async (shop: Shop) => shop.bus.send(shop.name, 'order'),
  event: (shop: Shop) => shop.store.set('order', cluster.now),
  job: (shop: Shop) => shop.crons.run('report'),
};

beforeEach(() => (work = hook = () => undefined));
afterEach(async () => {
  jest.restoreAllMocks();
  await cluster?.close();
});
afterAll(() => tenant.disable());

describe('the code of the application (N9)', () => {
  it('gets no context from a request or an earlier handler, but keeps that of its caller under a lock', async () => {
    await start();
    const seen = new Set<string>();
    const note = (kind: string) => seen.add(`${kind} ${tenant.getStore()}`);
    work = async (kind) => {
      note(kind);
      if (kind !== 'locked') tenant.enterWith('left behind');
    };
    leader()
      .get(ClusterEvents)
      .events$.subscribe(() => note('stream'));
    leader().store.subscribe('order', () => note('listener'));
    const shop = leader().get(Shop);
    for (const name of ['ada', 'bob'])
      await tenant.run(name, async () => {
        await cluster.finish(
          Promise.all([
            ...Object.values(triggers).map((trigger) => trigger(shop)),
            shop.forwarded(),
            shop.locked(),
          ]),
        );
        await cluster.advance(500);
      });
    const clean = ['message', 'event', 'job', 'forwarded', 'stream', 'listener'].map(
      (kind) => `${kind} undefined`,
    );
    expect(seen).toEqual(new Set([...clean, 'locked ada', 'locked bob']));
  });

  it.each(Object.entries(triggers))(
    'is at work until the Observable of its %s ends',
    async (_kind, trigger) => {
      await start(['a']);
      const logged = jest.spyOn(Logger.prototype, 'error').mockImplementation();
      const running = new Subject();
      let begun = 0;
      work = () => defer(() => (begun++ === 0 ? running : of(1)));
      for (let round = 0; round < 2; round++) {
        await cluster.finish(trigger(leader().get(Shop)));
        await cluster.advance(500);
      }
      expect(begun).toBe(1);
      running.error(new Error('fetch failed', { cause: new Error('expired') }));
      await cluster.eventually('the next one begins', () => begun === 2);
      expect(logged).toHaveBeenCalledWith(
        expect.stringContaining('fetch failed; caused by: expired'),
        expect.stringContaining('caused by Error: expired'),
      );
    },
  );

  it('holds a lock for each subscription to its Observable', async () => {
    await start();
    const locks = leader().get(ClusterLocks);
    const sources: Subject<number>[] = [];
    const values = await cluster.finish(
      locks.run('till', () => defer(() => (sources[sources.length] = new Subject<number>()))),
    );
    sources[0]?.next(1);
    const all = lastValueFrom(values.pipe(retry(1), toArray()));
    const isHeld = () => cluster.advance(500).then(() => locks.counters().held === 1);
    expect(await isHeld()).toBe(true);
    sources[0]?.error(new Error('again'));
    expect(await isHeld()).toBe(true);
    sources[1]?.next(2);
    sources[1]?.complete();
    expect([await all, await isHeld()]).toEqual([[1, 2], false]);
  });

  it('loses the subscription to its Observable with the lease', async () => {
    await start();
    const { leadership } = leader();
    const source = new Subject();
    const last = lastValueFrom(await leadership.runAsLeader(() => source));
    leadership.stepDown();
    await expect(last).rejects.toMatchObject({ code: 'CLUSTER_NOT_LEADER' });
    expect(source.observed).toBe(false);
  });
});

describe('our decorators (N5)', () => {
  it('see @Cron() through another decorator, and say if one hides it from Nest', async () => {
    const logged = jest.spyOn(Logger.prototype, 'error').mockImplementation();
    class Hidden {
      @Hiding()
      @Cron(YEARLY)
      @LeaderOnly()
      run() {}
    }
    await start(undefined, () => [Hidden]);
    work = () => 'ran';
    expect([await leader().get(Shop).sweep(), await follower().get(Shop).sweep()]).toEqual([
      'ran',
      undefined,
    ]);
    expect(logged).toHaveBeenCalledWith(expect.stringContaining('Nest never calls Hidden.run()'));
  });

  const deepMock = (): object =>
    new Proxy(() => undefined, {
      get: (_, name) => (name === 'then' ? undefined : deepMock()),
      apply: deepMock,
    });
  it.each([() => ({}), deepMock])('run their methods under the automatic mock %#', async (mocker) => {
    const shop = (
      await Test.createTestingModule({ providers: [Shop] })
        .useMocker(mocker)
        .compile()
    ).get(Shop);
    work = (kind) => kind;
    expect(await Promise.all([shop.job(), shop.locked(), shop.sweep(), shop.forwarded()])).toEqual([
      'job',
      'locked',
      'sweep',
      'forwarded',
    ]);
  });
});

describe('a forwarded call (N11)', () => {
  it('throws the same on each node', async () => {
    await start();
    const thrownOnEach = (error: unknown) => {
      work = () => Promise.reject(error);
      return cluster.finish(
        Promise.all(
          cluster.nodes.map((node) =>
            node
              .get(Shop)
              .forwarded()
              .catch((thrown: unknown) => thrown),
          ),
        ),
      );
    };
    for (const error of [
      new OutOfStock('sold', { cause: new TypeError('why') }),
      new NotFoundException('who'),
    ])
      for (const thrown of await thrownOnEach(error)) {
        expect(thrown).toBeInstanceOf(error.constructor);
        expect({ ...(thrown as object) }).toMatchObject(Object.fromEntries(Object.entries(error)));
        expect(thrown).toHaveProperty('stack', error.stack);
        expect((thrown as Error).cause).toEqual(error.cause);
      }
    expect(await thrownOnEach({ status: 'error' })).toEqual(Array(3).fill({ status: 'error' }));
    for (const thrown of await thrownOnEach(new (class Unnamed extends RangeError {})()))
      expect(thrown?.constructor).toBe(RangeError);
  });

  it('fails soon under a leader that lacks the method', async () => {
    class Added {
      @LeaderOnly({ forward: true })
      async run() {}
    }
    let providers: Type[] = [];
    await start(undefined, () => providers);
    providers = [Added];
    const node = follower();
    await node.stop();
    await node.start();
    await cluster.settled();
    const since = cluster.now;
    await expect(cluster.finish(node.get(Added).run())).rejects.toThrow(
      'the leader does not have this method',
    );
    expect(cluster.now - since).toBeLessThan(2_000);
  });
});

describe('the bootstrap hooks (N10)', () => {
  it.each([[['a']], [['a', 'b', 'c']]])(
    'of %j can all wait for requests, calls, runs and replies',
    async (nodes) => {
      const waiting = new Map<string, () => void>();
      work = (kind, node) => waiting.get(`${kind} ${node}`)?.();
      let ended = 0;
      hook = async (shop) => {
        const handled = (kind: string) =>
          new Promise<void>((resolve) => waiting.set(`${kind} ${shop.name}`, resolve));
        await shop.crons.schedule('later', { name: shop.name, cron: YEARLY });
        await shop.forwarded();
        for (const target of [LEADER, ...'uvwxyz'.split('').map(keyOf)] as const)
          await shop.bus.request(target, 'order');
        const ran = runs;
        await shop.crons.run('report');
        await ran;
        await Promise.all([handled('message'), triggers.message(shop)]);
        ended++;
      };
      const runs = new Promise<void>((resolve) =>
        nodes.forEach((node) => waiting.set(`job ${node}`, resolve)),
      );
      await start(nodes);
      expect(ended).toBe(nodes.length);
    },
  );

  it('end before their node gets jobs, messages and routed requests, also if it leads', async () => {
    await start(['a', 'b']);
    const [slow, other] = [follower(), leader()];
    await slow.stop();
    let endHook: (() => void) | undefined;
    hook = () => new Promise<void>((resolve) => (endHook = resolve));
    const kinds: string[] = [];
    work = (kind, node) => void (node === slow.name && kinds.push(kind));
    const started = slow.start();
    await cluster.eventually('the starting node leads', () => {
      other.leadership.stepDown();
      return other.seenLeader === slow.name && other.get(ClusterBus).handlersOf('order').length === 2;
    });
    const shop = other.get(Shop);
    await cluster.finish(Promise.all('uvwxyz'.split('').map((key) => shop.bus.request(keyOf(key), 'order'))));
    shop.bus.publish('order');
    const calls = Promise.all([shop.forwarded(), shop.crons.run('report')]);
    await registries.get(slow.name)?.getCronJob('sweep').fireOnTick();
    await cluster.advance(2_000);
    expect(kinds).toEqual([]);
    await shops.get(slow.name)?.sweep();
    endHook?.();
    await cluster.finish(Promise.all([started, calls]));
    await cluster.advance(1_000);
    // The direct call has run at once, and `fireOnTick()` has waited for the hook.
    expect(kinds.sort()).toEqual(['forwarded', 'job', 'message', 'sweep', 'sweep']);
  });
});
