import { ClusterBus, ClusterLocks, type Lock, type LockOptions } from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { Inject, Injectable, type Provider } from '@nestjs/common';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
afterEach(() => cluster.close());

const locksOf = (at: number): ClusterLocks => nodeAt(at).get(ClusterLocks);
const nodeAt = (at: number): TestNode => cluster.nodes[at % cluster.nodes.length] as TestNode;
const sleep = (ms: number): Promise<void> =>
  new Promise((resolve) => nodeAt(0).get<Runtime>(RUNTIME).after(ms, resolve));

async function start(backend: 'mesh' | 'engine', nodes = 3, providers: Provider[] = []): Promise<void> {
  const options = { shutdownTimeoutMs: 10_000 };
  cluster = await ClusterTestingModule.start({
    seed: 1,
    backend,
    nodes,
    options,
    module: (node) => ({ imports: [node], providers }),
  });
}

describe.each(['mesh', 'engine'] as const)('locks on the %s', (backend) => {
  it('stay with their holder while others try, give up, and use keys once (G8)', async () => {
    await start(backend);
    const lock = (await cluster.finish(locksOf(0).acquire('hot', { ttlMs: 300 }))) as Lock;
    const calls: Promise<unknown>[] = [];
    for (let at = 0; at < 100; at++) {
      calls.push(
        locksOf(at).acquire('hot', { waitMs: (at % 2) * 100 }),
        locksOf(at).run(`once:${at}`, () => null),
      );
      await cluster.advance(10);
    }
    expect(new Set(await cluster.finish(Promise.all(calls)))).toEqual(new Set([null]));
    expect(lock.isHeld).toBe(true);
  });

  it('give the holder from acquire() half of the time of a shutdown, and end it with the release (N6)', async () => {
    await start(backend, 1);
    for (const isReleased of [true, false]) {
      const lock = (await cluster.finish(locksOf(0).acquire('page'))) as Lock;
      const since = cluster.now;
      let abortedMs = NaN;
      lock.signal.addEventListener('abort', () => (abortedMs = cluster.now - since));
      if (isReleased) void sleep(1_000).then(() => lock.release());
      await nodeAt(0).stop();
      expect(Math.round(abortedMs / 1_000)).toBe(isReleased ? 1 : 5);
      expect(cluster.now - since).toBeLessThan(abortedMs + 3_000);
      await nodeAt(0).start();
    }
  });

  it('wait for the node if a worker asks for them in onModuleInit', async () => {
    @Injectable()
    class Worker {
      job: Promise<string> | undefined;
      constructor(@Inject(ClusterLocks) private readonly locks: ClusterLocks) {}
      onModuleInit(): void {
        this.job = this.locks.run('account', () => 'charged');
      }
    }
    await start(backend, 1, [Worker]);
    expect(await cluster.finish(Promise.resolve(nodeAt(0).get(Worker).job))).toBe('charged');
  });
});

describe('on an engine', () => {
  it.each([1, 3])(
    'the callers on %i nodes keep 25 permits busy at a round trip of 10 ms (Z6)',
    async (nodes) => {
      await start('engine', nodes);
      cluster.engine.fault = () => ({ delayMs: 5, answerMs: 5 });
      let [holders, most] = [0, 0];
      const work = async (): Promise<void> => {
        most = Math.max(most, ++holders);
        await sleep(200);
        holders--;
      };
      const since = cluster.now;
      await cluster.finish(
        Promise.all(Array.from({ length: 100 }, (_, at) => locksOf(at).run('pdf', work, { permits: 25 }))),
      );
      expect(most).toBe(25);
      expect(cluster.now - since).toBeLessThan(1.5 * 4 * (200 + 20));
    },
  );

  it('a refusal and a freed permit take as many requests for 60 permits as for 3 (Z6)', async () => {
    await start('engine', 2);
    let requests = 0;
    cluster.engine.fault = ({ part, key }) => void (part === 'locks' && key.includes('pdf') && requests++);
    const countRequests = async (permits: number): Promise<number> => {
      const acquire = (at: number, waitMs: number) =>
        locksOf(at).acquire(`pdf${permits}`, { permits, waitMs });
      const [first] = await cluster.finish(Promise.all(Array.from({ length: permits }, () => acquire(0, 0))));
      requests = 0;
      expect(await cluster.finish(acquire(1, 0))).toBeNull();
      const waiting = acquire(1, 100);
      await cluster.advance(10);
      await cluster.finish(Promise.resolve(first?.release()));
      expect(await cluster.finish(waiting)).toMatchObject({ slot: first?.slot });
      await cluster.advance(10);
      return requests;
    };
    expect(await countRequests(60)).toBe(await countRequests(3));
  });

  describe('a short process (G1)', () => {
    const HOUR_MS = 3_600_000;

    async function restartAfter(event: string, options: LockOptions = {}, pauseMs = HOUR_MS): Promise<void> {
      await start('engine', 1);
      for (let slot = 0; slot < (options.permits ?? 1); slot++)
        await cluster.finish(locksOf(0).acquire('report', { ...options, waitMs: 30_000 }));
      if (event.includes('waiter'))
        void locksOf(0)
          .acquire('report')
          .catch(() => undefined);
      await cluster.advance(10);
      if (event.includes('crash')) cluster.engine.isAvailable = false;
      await nodeAt(0).stop();
      cluster.engine.isAvailable = true;
      if (event.includes('restart')) cluster.engine.restart('kept');
      await cluster.skip(pauseMs);
      await nodeAt(0).start();
    }

    async function tryLock(options: LockOptions = {}): Promise<{ outcome: unknown; ms: number }> {
      const since = cluster.now;
      const outcome = await locksOf(0)
        .acquire('report', { waitMs: 0, ...options })
        .then(
          (lock) => (lock ? 'granted' : 'refused'),
          (error: { code?: string }) => error.code ?? error,
        );
      return { outcome, ms: cluster.now - since };
    }

    it.each<[string, LockOptions, number]>([
      ['crash', {}, 10_500],
      ['crash', { waitMs: 1_000 }, 10_500],
      ['crash', { ttlMs: 1_000 }, 1_500],
      ['crash', { ttlMs: 600_000 }, 10_500],
      ['crash', { permits: 2 }, 10_500],
      ['crash', { permits: 2, waitMs: 1_000 }, 11_500],
      ['crash with a waiter', {}, 13_500],
      ['restart', {}, 10_500],
      ['restart', { permits: 2 }, 10_500],
      ['crash and a restart', {}, 10_500],
    ])('gets the lock in its first run after a %s, with %j', async (event, options, longestMs) => {
      await restartAfter(event, options);
      const { outcome, ms } = await cluster.finish(tryLock(options));
      expect(outcome).toBe('granted');
      expect(ms).toBeLessThan(longestMs);
    });

    it.each([9_000, 19_000, 31_000])('gets the lock if it first asks after %i ms', async (ms) => {
      await restartAfter('crash with a waiter and a restart');
      await cluster.advance(ms);
      expect(await cluster.finish(tryLock())).toMatchObject({ outcome: 'granted' });
    });

    it('is refused at once while the time to live of the dead holder runs', async () => {
      await restartAfter('crash', { ttlMs: HOUR_MS }, HOUR_MS / 2);
      const { outcome, ms } = await cluster.finish(tryLock());
      expect([outcome, ms < 100]).toEqual(['refused', true]);
    });

    it('holds back only one call, and its signal ends that one', async () => {
      await restartAfter('crash');
      const controller = new AbortController();
      const first = tryLock({ signal: controller.signal });
      const { outcome, ms } = await cluster.finish(tryLock());
      expect([outcome, ms < 100]).toEqual(['refused', true]);
      await cluster.advance(2_000);
      controller.abort('enough');
      expect(await cluster.finish(first)).toMatchObject({ outcome: 'enough' });
    });

    it('learns of an outage that begins while it watches the lock', async () => {
      await restartAfter('crash');
      const watched = tryLock();
      await cluster.advance(2_000);
      cluster.engine.isAvailable = false;
      const { outcome, ms } = await cluster.finish(watched);
      expect([outcome, ms < 9_000]).toEqual(['CLUSTER_QUORUM_UNAVAILABLE', true]);
    });
  });

  it('a lock is granted if the server refuses to say for how long it has run (G1)', async () => {
    await start('engine', 1);
    cluster.engine.fault = ({ part }) => (part === 'server' ? { loses: 'request' } : undefined);
    cluster.engine.restart('empty');
    expect(await cluster.finish(locksOf(0).acquire('a'))).not.toBeNull();
  });

  it('an idle node does not list the locks again before the next write (G4)', async () => {
    await start('engine', 1);
    await cluster.finish(locksOf(0).run('a', () => 1));
    let listings = 0;
    cluster.engine.fault = ({ part, type }) => void (part === 'locks' && type === 'list' && listings++);
    await cluster.advance(10_000);
    expect(listings).toBe(1);
  });

  it.each([
    ['before it counted as down', 0, [{ topic: '*' }]],
    ['while it was down', 25_000, [{ from: 'node-1' }]],
    ['after it was forgotten', 100_000, [{ from: 'node-1' }]],
    ['never', 100_000, []],
  ])(
    'a node that returns is told of a message that was published %s (B1)',
    async (when, afterMs, expected) => {
      await start('engine', 2);
      const [near, far] = [nodeAt(0), nodeAt(1)];
      const missed: unknown[] = [];
      for (const node of [near, far]) {
        node.get(ClusterBus).handle('price', () => undefined);
        node.cluster.events$.subscribe((event) => event.type === 'messagesMissed' && missed.push(event));
      }
      await cluster.advance(100);
      for (const node of [near, far]) node.get(ClusterBus).publish('price', 'arrives');
      await cluster.advance(100);
      cluster.split([near.name], [far.name]);
      await cluster.advance(afterMs);
      if (when !== 'never') near.get(ClusterBus).publish('price', 'tea');
      await cluster.eventually('it is down', () => near.cluster.size.current === 1, 25_000);
      cluster.heal();
      await cluster.advance(10_000);
      expect(missed).toMatchObject(expected);
    },
  );

  it.each([
    ['a request beside a message to another node', 'small', []],
    ['a large request', 'x'.repeat(20_000), []],
    ['a message of the library', 'small', []],
    ['a message beside a request', 'small', ['node-2']],
  ])('a cut that loses %s reports only lost messages (B1)', async (lost, body, expected) => {
    await start('engine');
    const [sender, far, near] = [nodeAt(0), nodeAt(1), nodeAt(2)];
    const told: string[] = [];
    for (const node of cluster.nodes) {
      node.get(ClusterBus).handle('price', () => undefined);
      node.cluster.events$.subscribe((event) => event.type === 'messagesMissed' && told.push(node.name));
    }
    const bus = sender.get(ClusterBus);
    await cluster.advance(100);
    bus.publish('price', 'arrives');
    bus.send(far.name, 'price', 'arrives');
    await cluster.advance(100);
    cluster.split([sender.name, near.name], [far.name]);
    if (lost.includes('library')) bus.publish('nest-cluster:any', 1);
    else if (lost.startsWith('a message')) bus.send(far.name, 'price', 'lost');
    const refused = bus.request(far.name, 'price', body).catch(({ code }: { code: string }) => code);
    bus.send(near.name, 'price', 'arrives');
    await cluster.advance(1_000);
    cluster.heal();
    await cluster.advance(10_000);
    expect([await refused, told]).toEqual([expect.stringMatching(/^CLUSTER_/), expected]);
  });
});
