/** A node with a small heap counts, lists, reports, exports and imports a million indexed schedules (Q9, Q11, R8). */
import { once } from 'node:events';
import { get, request, type IncomingMessage } from 'node:http';
import { devNull } from 'node:os';
import { buffer, json } from 'node:stream/consumers';
import { createGzip } from 'node:zlib';
import type { SchedulesResponse } from '@nest-cluster/management/internal';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { ask, describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { scaleCampaign } from '../../support/campaign-size.js';
import { forkNodes } from '../../support/fork-nodes.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const ALL = scaleCampaign(1_000_000);
/** Besides the copies, there are the original and one that fails. */
const COPIES = ALL - 2;
const DAY_MS = 86_400_000;
const PATIENCE_MS = 300_000;
const TEST_MS = 3 * PATIENCE_MS;
const TOKEN = 'a-token-that-only-this-test-knows';
const headers = { authorization: `Bearer ${TOKEN}` };
const scope = Scope.ofEachTest();

interface Server {
  readonly url: string;
  /** Copies `mail/far0` to `mail/n000001` and so on. */
  fill(): Promise<unknown>;
  /** Deletes the index behind the back of the node. */
  erase(): Promise<unknown>;
}

const nameAt = (place: number): string => `mail/n${String(place).padStart(6, '0')}`;

async function expectAllInSmallHeap(server: Server): Promise<void> {
  const [node] = (await forkNodes('indexed-node.mjs', ['a'], {
    JOURNAL: devNull,
    CLUSTER_ENGINE: server.url,
    CLUSTER_SCHEDULES: 'indexed',
    CLUSTER_MANAGEMENT_TOKEN: TOKEN,
    CLUSTER_STORE_BYTES_MAX: String(8 * 1024 * 1024),
    // An empty node takes half of this, so not even the ids of a million would fit.
    NODE_OPTIONS: '--max-old-space-size=80 --max-semi-space-size=16',
  })) as [StoreDriver];
  scope.defer(() => node.end());
  await until('it has switched', () => node.ask('isIndexed'));
  const url = await node.ask<string>('url');
  const read = async <Body = SchedulesResponse>(path: string): Promise<Body> =>
    (await fetch(`${url}/cluster${path}`, { headers })).json() as Promise<Body>;
  const namesIn = async (query: string): Promise<string[]> =>
    (await read(`/schedules?${query}`)).schedules.map(({ name }) => name);
  const counts = (schedules: number, failing: number): Promise<unknown> =>
    until(
      `it has counted ${schedules}`,
      async () => (expect(await node.ask('crons', 'handlers')).toMatchObject([{ schedules, failing }]), true),
      PATIENCE_MS,
    );
  const warns = (text: string): Promise<unknown> =>
    until(`it warns: ${text}`, async () => (await node.ask<string>('warnings')).includes(text));

  await node.ask('make', { prefix: 'far', count: 1, leadMs: DAY_MS, spreadMs: 0 });
  await counts(1, 0);
  const empty = await node.ask<number>('heapBytes');
  await server.fill();
  await node.ask('crons', 'schedule', 'mail', { name: 'refused', at: Date.now() });
  await counts(ALL, 1);
  expect((await node.ask<number>('heapBytes')) / empty).toBeLessThan(1.2);

  await warns('CLUSTER_JOB_FAILING: 1 of the schedules of mail failed');
  const metrics = await (await fetch(`${url}/metrics`)).text();
  expect(metrics).toMatch(new RegExp(`^cluster_cron_schedules\\{.*name="mail/\\*".*\\} ${ALL}$`, 'm'));
  expect(metrics).toMatch(/^cluster_cron_failing\{.*name="mail\/\*".*\} 1$/m);
  // The requests of the dashboard's view of the jobs.
  expect(await read('/schedules/counts')).toMatchObject({
    total: ALL,
    states: { scheduled: 10_000 },
    isPartial: true,
  });
  const { cursor } = await read('/schedules?limit=50');
  expect(await namesIn(`limit=1&cursor=${cursor}`)).toEqual([nameAt(50)]);
  expect(await namesIn(`prefix=${nameAt(COPIES)}`)).toEqual([nameAt(COPIES)]);
  expect(await namesIn('handler=mail&failing=true')).toEqual(['mail/refused']);
  expect(await read('/schedules?state=paused')).toMatchObject({ schedules: [], cursor: expect.any(String) });
  const pause = `${url}/cluster/schedules/${encodeURIComponent(nameAt(COPIES))}/pause`;
  expect((await fetch(pause, { method: 'POST', headers })).status).toBe(202);

  const [download] = (await once(get(`${url}/cluster/export`, { headers }), 'response')) as [IncomingMessage];
  const file = await buffer(download.compose(createGzip({ level: 1 })));
  await server.erase();
  await warns('has lost schedules');
  expect(await namesIn('')).toEqual([]);
  const upload = request(`${url}/cluster/import`, { method: 'POST', headers }).end(file);
  const [response] = (await once(upload, 'response')) as [IncomingMessage];
  expect(await json(response)).toMatchObject({ total: ALL, written: ALL });
  await counts(ALL, 1);
  expect(await namesIn(`prefix=${nameAt(COPIES).slice(0, -1)}&state=paused`)).toEqual([nameAt(COPIES)]);
}

/** `KEYS`: records, ids and queues. `ARGV`: the first and the last number. */
const FILL = `local value = redis.call('HGET', KEYS[1], 'mail/far0')
local due = string.match(value, '^%d+ w (%d+) ')
for place = tonumber(ARGV[1]), tonumber(ARGV[2]) do
  local name = string.format('n%06d', place)
  redis.call('HSET', KEYS[1], 'mail/' .. name, value)
  redis.call('ZADD', KEYS[2], 0, 'mail/' .. name)
  redis.call('ZADD', KEYS[3], 0, 'mail/w' .. due .. name)
end
return 'OK'`;
/** The server must answer the node in between. */
const FILLED_AT_ONCE = 20_000;

describeRedis('a million schedules', () => {
  it(
    'need no memory of a node with Redis',
    async () => {
      const { port } = scope.own(await startRedis());
      const keys = async (...parts: string[]): Promise<string[]> => {
        const ids = await ask(port, 'KEYS', '*schedules*:ids');
        return parts.map((part) => ids.replace(/ids$/, part));
      };
      await expectAllInSmallHeap({
        url: `redis://127.0.0.1:${port}`,
        async fill() {
          const filled = await keys('records', 'ids', 'queues');
          for (let first = 1; first <= COPIES; first += FILLED_AT_ONCE) {
            const range = [first, Math.min(first + FILLED_AT_ONCE - 1, COPIES)].map(String);
            expect(await ask(port, 'EVAL', FILL, '3', ...filled, ...range)).toBe('OK');
          }
        },
        erase: async () => ask(port, 'UNLINK', ...(await keys('records', 'ids', 'queues', 'failing'))),
      });
    },
    TEST_MS,
  );
});

describePostgres('a million schedules', () => {
  it(
    'need no memory of a node with PostgreSQL',
    async () => {
      const { port } = scope.own(await PostgresServer.start());
      await expectAllInSmallHeap({
        url: urlOf(port),
        fill: () =>
          execute(
            port,
            `insert into nest_cluster_schedules
            select cluster, convert_to('mail/n' || lpad(n::text, 6, '0'), 'UTF8'), revision, queue, due, failing, bytes
            from nest_cluster_schedules, generate_series(1, ${COPIES}) as n where id = 'mail/far0'`,
          ),
        erase: () => execute(port, 'truncate nest_cluster_schedules'),
      });
    },
    TEST_MS,
  );
});
