/** The adapters on each backend in the middle of a rolling update: one process of the last release, and two of this build. */
import { randomBytes } from 'node:crypto';
import { io } from 'socket.io-client';
import { describeEtcd, startEtcd } from '../engines/etcd-server.js';
import { describeNats, startNats } from '../engines/nats-server.js';
import { describePostgres, PostgresServer, urlOf } from '../engines/postgres-server.js';
import { describeRedis, startRedis } from '../engines/redis-server.js';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'sharing-node.mjs';
/** The name of the event counts too. The small event follows while the large one is still on its way. */
const SIZES = [16 * 2 ** 20 - 1_024, 10];
const SLOW_MS = 120_000;

interface Server {
  readonly port: number;
  close(): Promise<void>;
}

function testAdapters(start?: () => Promise<Server>, locate?: (port: number) => string): void {
  let server: Server | undefined;
  let nodes: readonly StoreDriver[] = [];
  let [old, one, other] = [] as unknown as [StoreDriver, StoreDriver, StoreDriver];
  const askAll = <Result>(act: string, ...args: unknown[]) =>
    Promise.all(nodes.map((node) => node.ask<Result>(act, ...args)));

  beforeAll(async () => {
    const earlier = programOfRelease(LAST_RELEASE, PROGRAM);
    server = await start?.();
    const env: Record<string, string> =
      server && locate
        ? { CLUSTER_ENGINE: locate(server.port), CLUSTER_SIZE: '', CLUSTER_SECRET: '' }
        : {
            CLUSTER_SIZE: '3',
            CLUSTER_SECRET: randomBytes(32).toString('hex'),
            CLUSTER_GOSSIP_PORT: String(await freePort()),
          };
    env['CLUSTER_NAME'] = 'shop';
    nodes = [
      ...(await forkNodes(earlier, ['old'], env)),
      ...(await forkNodes(PROGRAM, ['one', 'other'], env)),
    ];
    [old, one, other] = nodes as [StoreDriver, StoreDriver, StoreDriver];
    await until('all know each other', async () => (await askAll('isReady')).every(Boolean));
  }, 300_000);

  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.end()));
    await server?.close();
  });

  it("each release reads the other's cached values, and deletes them", async () => {
    for (const [writer, deleter] of [
      [one, old],
      [old, one],
    ] as const) {
      await writer.ask('cache', 'end');
      await until('all have it', async () => (await askAll('has', 'end')).every(Boolean));
      expect(await askAll('typeOf', 'end')).toEqual(['Date', 'Date', 'Date']);
      await deleter.ask('uncache', 'end');
      await until('it is gone', async () => !(await askAll('has', 'end')).some(Boolean));
    }
  });

  it.each(['default', 'exact'])('the %s throttlers of both releases add up their counts', async (kind) => {
    for (const [before, node] of [old, one, old, other].entries()) {
      const earlier = await node.ask('counts');
      expect(await node.ask('hit', kind, kind, 100)).toMatchObject({ totalHits: before + 1 });
      await until('all have the count', async () => {
        const counts = await askAll('counts');
        return counts.every((each) => each !== earlier && each === counts[0]);
      });
    }
  });

  it('a burst gets exactly the limit', async () => {
    const burst = Array.from({ length: 30 }, (_, at) =>
      (at % 2 ? one : other).ask<{ isBlocked: boolean }>('hit', 'default', 'burst', 5),
    );
    expect((await Promise.all(burst)).filter(({ isBlocked }) => !isBlocked)).toHaveLength(5);
  });

  it('each release ends the sessions of the other', async () => {
    for (const [id, first, second] of [
      ['7', old, one],
      ['8', one, old],
    ] as const) {
      await first.ask('logIn', id);
      expect(await askAll('isLoggedIn', id)).toEqual([true, true, true]);
      await second.ask('logOut', id);
      expect(await askAll('isLoggedIn', id)).toEqual([false, false, false]);
    }
  });

  it(
    'an event of GraphQL with 16 MiB reaches all nodes, and so does the next one',
    async () => {
      await one.ask('publish', SIZES);
      await until(
        'all have the last',
        async () => (await askAll<number[]>('published')).every((sizes) => sizes.includes(10)),
        SLOW_MS / 2,
      );
      expect(await askAll('published')).toEqual([SIZES, SIZES, SIZES]);
    },
    SLOW_MS,
  );

  it(
    'an event of socket.io with 16 MiB reaches the clients of all nodes, and so does the next one',
    async () => {
      const got = nodes.map((): number[] => []);
      const clients = (await askAll<string>('url')).map((url, at) =>
        io(url, { transports: ['websocket'], reconnection: false }).on('picture', ({ length }: Buffer) =>
          got[at]?.push(length),
        ),
      );
      try {
        await until('all are connected', () => clients.every(({ connected }) => connected));
        await one.ask('emit', SIZES);
        await until('all have the last', () => got.every((sizes) => sizes.includes(10)), SLOW_MS / 2);
        expect(got).toEqual([SIZES, SIZES, SIZES]);
      } finally {
        for (const client of clients) client.disconnect();
      }
    },
    SLOW_MS,
  );
}

describe('on a mesh', () => {
  testAdapters();
});
describePostgres('on PostgreSQL', () => testAdapters(() => PostgresServer.start(), urlOf));
describeRedis('on Redis', () => testAdapters(startRedis, (port) => `redis://127.0.0.1:${port}`));
describeNats('on NATS', () => testAdapters(startNats, (port) => `nats://127.0.0.1:${port}`));
describeEtcd('on etcd', () => testAdapters(startEtcd, (port) => `etcd://127.0.0.1:${port}`));
