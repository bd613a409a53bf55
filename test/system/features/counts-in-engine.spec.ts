/** The counts that only PostgreSQL or Redis holds (Z11). */
import { hash } from 'node:crypto';
import { Redis } from 'ioredis';
import { Cluster, type ClusterEngine, type ClusterOptions, type EngineCounts } from '@nest-cluster/core';
import { seededRandom } from '@nest-cluster/protocol';
import type { TestNode } from '@nest-cluster/testing';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import {
  answersIn,
  countOf,
  decide,
  stepOf,
  type Answer,
  type Count,
  type Limits,
} from '@nest-cluster/throttler/internal';
import { documented } from '../engines/documented.js';
import { signalOf } from '../engines/engine-parts.js';
import { ENGINES, type EngineServer } from '../engines/engines.js';
import { Scope, workTogether } from '../engines/nodes.js';
import { execute, urlOf } from '../engines/postgres-server.js';
import { ServiceAddress } from '../engines/service-address.js';
import { until } from '../../support/until.js';

const HOUR_MS = 3_600_000;
const scope = Scope.ofEachTest();

async function askRedis(port: number, command: string, ...words: string[]): Promise<void> {
  const client = new Redis(port);
  await client.call(command, ...words).finally(() => client.disconnect());
}

/** What the manual tells an administrator to run. Each resolves with the URL of the user that may do no more. */
const RESTRICTIONS: Readonly<Record<string, (port: number) => Promise<string>>> = {
  async PostgreSQL(port) {
    await execute(port, `create role shop login password 'secret'; ${documented('create schema')[0]}`);
    return urlOf(port, 'shop:secret');
  },
  async Redis(port) {
    for (const line of String(documented('ACL SETUSER')[0]).split('\n'))
      await askRedis(port, 'ACL', ...line.split(' ').slice(1));
    return `redis://shop:secret@127.0.0.1:${port}`;
  },
};

async function withdrawPermission(name: string, port: number): Promise<void> {
  if (name === 'PostgreSQL')
    return void (await execute(port, 'revoke all on nest_cluster_records from shop'));
  await askRedis(port, 'ACL', 'SETUSER', 'shop', '-hlen');
}

class Replica {
  private readonly storage: ClusterThrottlerStorage;

  constructor(readonly node: TestNode) {
    this.storage = new ClusterThrottlerStorage(node.store, node.get(Cluster));
  }

  /** Resolves with the number of requests that pass. */
  async send(client: string, requests: number, limit: number, ttl = HOUR_MS): Promise<number> {
    const sent = Array.from({ length: requests }, () =>
      this.storage.increment(client, ttl, limit, ttl, 'default'),
    );
    return (await Promise.all(sent)).filter(({ isBlocked }) => !isBlocked).length;
  }
}

async function startReplicas(
  engines: readonly ClusterEngine[],
  options?: ClusterOptions,
): Promise<[Replica, Replica, ...Replica[]]> {
  const nodes = await scope.replicas(engines, options);
  await workTogether(nodes);
  return nodes.map((node) => new Replica(node)) as [Replica, Replica];
}

async function flood(replicas: readonly Replica[], client: string, limit: number): Promise<number> {
  let passed = 0;
  await Promise.all(
    replicas.map(async (replica) => {
      for (let round = 0; round < 20; round++)
        await replica.send(client, 5, limit).then((count) => (passed += count));
    }),
  );
  return passed;
}

for (const { name, describe, start, urlAt, engineOf } of ENGINES.filter(({ name }) => name in RESTRICTIONS))
  describe(`counts in ${name}`, () => {
    let server: EngineServer;
    let steps: number;
    /** Counts the requests that reach the counts of the engine. */
    const engineAt = (url = urlAt(server.port), hasCounts = true): ClusterEngine => ({
      name,
      async connect(cluster) {
        const { counts, ...connection } = await engineOf({ url }).connect(cluster);
        const add = counts!.add.bind(counts);
        counts!.add = (...call) => (steps++, add(...call));
        return hasCounts ? { ...connection, counts: counts! } : connection;
      },
    });
    const openCounts = async (): Promise<EngineCounts> => scope.own(await engineAt().connect('shop')).counts!;

    beforeEach(async () => {
      steps = 0;
      server = scope.own(await start());
    });

    it('decides like the store, whatever the limits, the times and the sizes of the batches', async () => {
      const [counts, signal, random] = [await openCounts(), signalOf(scope), seededRandom(151)];
      const choose = <Item>(...items: Item[]): Item => items[Math.floor(random() * items.length)] as Item;
      let now = Date.now();
      const clients = Array.from({ length: 60 }, (_, at) => ({
        key: hash('sha256', String(at), 'base64url'),
        limits: {
          ttl: choose(50, 1_000, 4_000),
          limit: choose(0, 1, 5, 150, Infinity),
          blockDuration: choose(0, 30, 2_500),
        } satisfies Limits,
        others:
          at % 4 === 0
            ? [
                {
                  hits: [[now, 3]],
                  windowEnd: 0,
                  blockedUntil: choose(0, now - 1, now + 500),
                } satisfies Count,
              ]
            : [],
        count: undefined as Count | undefined,
      }));
      for (let round = 0; round < 300; round++, now += choose(0, 1, 7, 40, 300)) {
        const batch = clients.filter(() => random() < 0.5);
        const sent = batch.map(({ key, others, limits }) =>
          stepOf(key, choose(1, 1, 2, 9, 40), others, limits, now),
        );
        const texts = await counts.add(sent, signal);
        for (const [at, client] of batch.entries()) {
          const [step, text] = [sent[at]!, texts[at]!];
          const expected = Array.from({ length: step.requests }, () => {
            const { answer, next = client.count } = decide(client.count, client.others, client.limits, now);
            client.count = next;
            return answer;
          });
          const answers = answersIn(text, step, client.limits);
          // The engine learns only the sum of the requests in other places, which a refusal shows in its numbers.
          const show = (answer: Answer): Answer | true =>
            (client.others.length > 0 && answer.isBlocked) || answer;
          expect([round, text, answers.map(show)]).toEqual([round, text, expected.map(show)]);
          const isLive = ([time]: readonly number[]): boolean =>
            time! >= step.since && time! >= countOf(text).blockedUntil;
          expect(countOf(text).hits.filter(isLive)).toEqual(client.count?.hits.filter(isLive));
        }
      }
    });

    it('goes on from a count in the first stored format', async () => {
      const [counts, signal, key] = [await openCounts(), signalOf(scope), hash('sha256', 'ada', 'base64url')];
      await counts.measure(signal);
      const stored = '1 2 1800000060000 0 3 1800000000000:0,1800000001000:2';
      if (name === 'PostgreSQL')
        await execute(
          server.port,
          `insert into nest_cluster_records values ('shop counts', '${key}', 1, now() + '1h', '${stored}')`,
        );
      else await askRedis(server.port, 'HSET', 'nest-cluster:{shop}:counts', key, `1800000061000 ${stored}`);
      const step = stepOf(key, 1, [], { ttl: 60_000, limit: 5, blockDuration: 0 }, 1_800_000_002_000);
      expect(await counts.add([step], signal)).toEqual([
        '1 3 1800000060000 0 4 1800000000000:0,1800000001000:2,1800000002000:3',
      ]);
    });

    it('is exact on three nodes with the documented permissions, mirrors nothing, and refuses a known block by itself', async () => {
      const url = await RESTRICTIONS[name]!(server.port);
      const replicas = await startReplicas([engineAt(url), engineAt(url), engineAt(url)]);
      const [first] = replicas;
      for (let request = 0; request < 10; request++) await first.send('lone', 1, 100);
      expect(steps).toBe(10);
      expect(await flood(replicas, 'ada', 100)).toBe(100);
      steps = 0;
      expect([await flood(replicas, 'ada', 100), steps]).toEqual([0, 0]);
      expect(replicas.flatMap(({ node }) => [...node.store.keys('throttler:*')])).toEqual([]);
      expect(scope.lines.filter((line) => line.includes('counts requests alone'))).toEqual([]);

      await first.node.store.clear();
      for (const replica of replicas) await until('the block has ended', () => replica.send('ada', 1, 100));
    });

    it("has ended the blocks on all nodes when clear() with ack: 'all' resolves", async () => {
      const [first, second] = await startReplicas([engineAt(), engineAt()]);
      for (let round = 0; round < 5; round++) {
        expect(await second.send('ada', 3, 2)).toBe(2);
        await first.node.store.clear({ ack: 'all' });
      }
    });

    it('ends the blocks on a node that was cut off during clear()', async () => {
      const address = scope.own(await ServiceAddress.start(server.port));
      const [cut, other] = await startReplicas([engineAt(urlAt(address.port)), engineAt()]);
      expect(await cut.send('ada', 3, 2)).toBe(2);
      address.leadTo(undefined);
      await until('it counts as failed', () => other.node.cluster.size.current === 1);
      await other.node.store.clear();
      await other.node.store.set('after', true);
      address.leadTo(server.port);
      await until('it has caught up', () => cut.node.store.ready && cut.node.store.peek('after'));
      expect(await cut.send('ada', 1, 2)).toBe(1);
    });

    it('stays exact in the store if a permission is missing', async () => {
      const url = await RESTRICTIONS[name]!(server.port);
      await withdrawPermission(name, server.port);
      const replicas = await startReplicas([engineAt(url), engineAt()]);
      expect(await replicas[0].send('first', 3, 2)).toBe(2);
      await until('both use the store', () =>
        replicas.every(({ node }) => !node.store.internals.requestCounts.isUsable),
      );
      expect(await flood(replicas, 'ada', 20)).toBe(20);
    });

    it('counts in the store beside a node that cannot use the engine, and goes on from there when that has left', async () => {
      const [current, former] = await startReplicas([engineAt(), engineAt(undefined, false)]);
      expect([await former.send('ada', 3, 10), await current.send('ada', 3, 10), steps]).toEqual([3, 3, 0]);
      await former.node.stop();
      await until('it uses the engine', () => current.node.store.internals.requestCounts.isUsable);
      expect([await current.send('ada', 10, 10), steps]).toEqual([4, 1]);
    });

    it("goes on from each client's last answer in an outage", async () => {
      const address = scope.own(await ServiceAddress.start(server.port));
      const [cut, other] = await startReplicas([engineAt(urlAt(address.port)), engineAt()]);
      expect([await other.send('ada', 5, 10), await cut.send('ada', 1, 10)]).toEqual([5, 1]);
      server.signal('SIGSTOP');
      try {
        expect([await cut.send('ada', 2, 10), await cut.send('ada', 10, 10)]).toEqual([2, 2]);
      } finally {
        server.signal('SIGCONT');
      }
      await scope.logged(/counts requests alone.*the engine has not answered/);
    });

    it('deletes the counts that have ended, and keeps the others', async () => {
      const [counts, signal] = [await openCounts(), signalOf(scope)];
      const add = async (client: number, ttl: number): Promise<string | undefined> => {
        const key = hash('sha256', String(client), 'base64url');
        return (
          await counts.add([stepOf(key, 1, [], { ttl, limit: 5, blockDuration: 0 }, Date.now())], signal)
        )[0];
      };
      for (let client = 0; client < 100; client++) await add(client, client === 0 ? HOUR_MS : 1);
      await until('one is left', async () => {
        while (await counts.sweep(signal, Date.now()));
        // A measurement leaves out the rows that have ended since the sweep.
        if (name === 'PostgreSQL')
          expect(await execute(server.port, 'select key from nest_cluster_records')).toHaveLength(1);
        return (await counts.measure(signal)) < 600;
      });
      expect(await add(0, HOUR_MS)).toMatch(/^1 1 /);
    });

    it('keeps the counts and blocks of earlier clients on all nodes when a flood has taken the room', async () => {
      const [first, second] = await startReplicas([engineAt(), engineAt()], { store: { bytesMax: 2 ** 20 } });
      expect([await first.send('blocked', 11, 10), await first.send('ada', 7, 10)]).toEqual([10, 7]);
      for (let round = 0; round < 80; round++)
        await Promise.all(Array.from({ length: 100 }, (_, at) => second.send(`${round} ${at}`, 1, 10)));
      await scope.logged(/no room for further clients/);
      expect([await second.send('blocked', 10, 10), await second.send('ada', 10, 10)]).toEqual([0, 3]);
    });

    it('takes no further clients beyond the budget of the store', async () => {
      const bytesMax = 2 ** 20;
      const [first] = await startReplicas([engineAt(), engineAt()], { store: { bytesMax } });
      for (let round = 0; round < 80; round++)
        await Promise.all(Array.from({ length: 100 }, (_, at) => first.send(`${round} ${at}`, 1, 10)));
      await scope.logged(/no room for further clients/);
      expect(await (await openCounts()).measure(signalOf(scope))).toBeLessThan(1.25 * bytesMax);
    });
  });
