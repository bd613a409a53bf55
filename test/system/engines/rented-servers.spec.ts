/** Clusters on one URL, with servers as providers offer them: few rights, TLS, poolers and replicas. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@nats-io/transport-node';
import { Redis } from 'ioredis';
import { Client, Pool } from 'pg';
import postgresJs from 'postgres';
import { createClient } from 'redis';
import { ClusterLocks, type ClusterEngine } from '@nest-cluster/core';
import { natsEngine } from '@nest-cluster/nats';
import { postgresEngine } from '@nest-cluster/postgres';
import { redisEngine } from '@nest-cluster/redis';
import { FakeKubernetes } from '@nest-cluster/testing';
import { DelayingProxy } from '../../days/real/delaying-proxy.js';
import { freePort } from '../../support/free-port.js';
import { until } from '../../support/until.js';
import { documented } from './documented.js';
import { listenTo, mirrorOf, signalOf } from './engine-parts.js';
import { SHORT_LEASE } from './engines.js';
import { describeNats, startNats, startNatsWith } from './nats-server.js';
import { Scope, workTogether } from './nodes.js';
import { describePostgres, execute, PostgresServer, startPgBouncer, urlOf } from './postgres-server.js';
import { ask, describeRedis, laggingReplica, startRedis } from './redis-server.js';

const scope = Scope.ofEachTest();
const { cert, key } = new FakeKubernetes().certificate;

afterEach(() => jest.restoreAllMocks());

async function certificateFiles(): Promise<readonly [cert: string, key: string]> {
  const folder = await mkdtemp(join(tmpdir(), 'engine-'));
  scope.defer(() => rm(folder, { recursive: true }));
  const files = [join(folder, 'cert'), join(folder, 'key')] as const;
  await Promise.all([writeFile(files[0], cert), writeFile(files[1], key)]);
  return files;
}

async function expectNeverGreen(engine: ClusterEngine, cause: RegExp): Promise<void> {
  const [node] = await scope.replicas([engine], { cluster: 'other' });
  await scope.logged(cause);
  expect(node?.cluster.state).toBe('red');
  expect(scope.lines.join('\n')).not.toContain('hunter2');
  await node?.stop();
}

async function expectNewEra(engine: ClusterEngine, erase: () => Promise<unknown>): Promise<void> {
  const [locks, signal] = [scope.own(await engine.connect('shop')).space('locks'), signalOf(scope)];
  const { era } = await locks.head(signal);
  await erase();
  const written = await locks.write({ key: 'a', bytes: Buffer.of(1), expected: 'absent' }, signal);
  expect(written).toMatchObject({ type: 'written', era: (await locks.head(signal)).era });
  expect(written).not.toMatchObject({ era });
}

/** `requests`: the number of calls of the client so far. */
async function expectChangesInNotifications(engine: ClusterEngine, requests: () => number): Promise<void> {
  const open = async () => mirrorOf(scope, scope.own(await engine.connect('counted')).space('store'));
  const [writer, ...readers] = await Promise.all([open(), open(), open(), open()]);
  // The refused writes have an outdated revision. One that the node does not know may have expired, and costs a read.
  for (const each of [1, 2, 3]) await writer.write('b', each, 0, 'quorum');
  // Reads by the clock count as well, so a slow round is repeated. With a read after each write, a round takes 80.
  let value = 0;
  await until('20 writes take fewer than 30 requests', async () => {
    const before = requests();
    for (let round = 0; round < 20; round++) {
      const refused = writer.conditions.write('b', 0, 0, 2).catch(() => undefined);
      await Promise.all([refused, writer.write('a', ++value, 0, 'quorum')]);
      await until('all have it', () => readers.every((reader) => reader.read('a')?.copy() === value));
    }
    // PostgreSQL reads the revision of each refused write.
    return requests() - before - (engine.name === 'postgres' ? 20 : 0) < 30;
  });
  expect(readers.map(({ size }) => size)).toEqual([2, 2, 2]);
}

describePostgres('one URL of PostgreSQL', () => {
  let server: PostgresServer;
  const by = (options: Parameters<typeof postgresEngine>[0]) =>
    postgresEngine({ ...options, ...SHORT_LEASE });

  beforeAll(async () => {
    server = await PostgresServer.start();
    const setup = [
      `create role shop login password 'a/#'`,
      'revoke all on schema public from public',
      ...documented('create table'),
    ];
    await execute(server.port, setup.join(';'));
  });
  afterAll(() => server.close());

  it('works with TLS, the documented rights and each client, also behind PgBouncer', async () => {
    const ssl = await server.offerTls();
    const url = urlOf(server.port, 'shop:a%2F%23');
    const pooled = urlOf(scope.own(await startPgBouncer(server.port)).port);
    const inSessions = urlOf(scope.own(await startPgBouncer(server.port, 'session')).port);
    const direct = await scope.replicas([
      by({ url: `${url}?sslmode=verify-full&sslrootcert=${join(server.folder, 'data/server.crt')}` }),
      by({ client: new Pool({ connectionString: url, ssl }) }),
      by({ client: postgresJs(url, { ssl }) }),
      by({ url: pooled, listenUrl: url }),
      by({ url: pooled, listenUrl: inSessions }),
    ]);
    await workTogether(direct);
    expect(scope.lines.filter((line) => /permission|listenUrl/.test(line))).toEqual([]);
    expect(
      await execute(server.port, `select from nest_cluster_entries where cluster = 'shop packets'`),
    ).toEqual([]);
    await workTogether([...direct, ...(await scope.replicas([by({ url: pooled })]))]);
    await scope.logged(/250 ms late.*CLUSTER_POSTGRES_LISTEN_URL/);
    await expectNeverGreen(by({ url: `${url}?sslmode=verify-full` }), /certificate.*NODE_EXTRA_CA_CERTS/);
  });

  it('is never green with a wrong password, or if `listenUrl` delivers nothing', async () => {
    await expectNeverGreen(by({ url: urlOf(server.port, 'shop:hunter2') }), /check user and password/);
    scope.lines.length = 0;
    const url = urlOf(server.port);
    // The pooler delivers the notifications that arrive during a statement, so its statements are slow here.
    const distant = scope.own(await DelayingProxy.start(server.port));
    distant.latencyMs = 200;
    const listenUrl = urlOf(scope.own(await startPgBouncer(distant.port)).port);
    await expectNeverGreen(by({ url, listenUrl }), /cannot receive messages.*LISTEN_URL.*session mode/);
  });

  it('begins a new era when the rows of the locks are deleted', () =>
    expectNewEra(by({ url: urlOf(server.port) }), () =>
      execute(server.port, 'delete from nest_cluster_entries'),
    ));

  it('sends small changes inside notifications, and nothing to the channels that every role knows', async () => {
    const stranger = new Client(urlOf(server.port));
    const heard: string[] = [];
    await stranger.on('notification', ({ payload = '' }) => heard.push(payload)).connect();
    scope.defer(() => stranger.end());
    await stranger.query('listen nest_cluster_store; listen nest_cluster');
    const { mock } = jest.spyOn(Client.prototype, 'query');
    await expectChangesInNotifications(by({ url: urlOf(server.port) }), () => mock.calls.length);
    await stranger.query('select');
    expect(heard).toEqual([]);
  });
});

describeRedis('one URL of Redis', () => {
  const by = (options: Parameters<typeof redisEngine>[0]) => redisEngine({ ...options, ...SHORT_LEASE });

  it('works with TLS, the documented rights and each client, and is never green without messages', async () => {
    const [[certFile, keyFile], secure] = [await certificateFiles(), await freePort()];
    const flags = `--tls-port ${secure} --tls-cert-file ${certFile} --tls-key-file ${keyFile} --tls-auth-clients no`;
    const { port } = scope.own(await startRedis(...flags.split(' ')));
    for (const line of documented('ACL SETUSER').flatMap((block) => block.split('\n')))
      await ask(port, 'ACL', ...line.split(' ').slice(1));
    const url = `rediss://shop:secret@127.0.0.1:${secure}/1`;
    const clients = [
      new Redis(url, { lazyConnect: true, tls: { ca: cert } }),
      createClient({ url, socket: { tls: true, ca: cert } }),
    ];
    await workTogether(await scope.replicas(clients.map((client) => by({ client }))));
    expect(await ask(port, 'ACL', 'LOG')).not.toMatch(/object,(?!client)/);
    await expectNeverGreen(by({ url }), /certificate.*NODE_EXTRA_CA_CERTS/);
    await ask(port, 'ACL', 'SETUSER', 'shop', '-subscribe', '>hunter2');
    await expectNeverGreen(
      by({ url: `redis://shop:hunter2@127.0.0.1:${port}` }),
      /cannot receive messages.*grant the user/,
    );
  });

  it('refuses locks with a replica, and names the option that accepts the risk', async () => {
    const server = scope.own(await startRedis());
    scope.own(await laggingReplica(server));
    const engines = [by({ url: `redis://127.0.0.1:${server.port}` })];
    const [strict] = await scope.replicas(engines, { cluster: 'strict' });
    await expect(strict?.get(ClusterLocks).acquire('a')).rejects.toMatchObject({
      code: 'CLUSTER_NO_GUARANTEE',
      message: expect.stringMatching(/best-effort.*CLUSTER_LOCKS|CLUSTER_LOCKS.*best-effort/),
    });
    await workTogether(await scope.replicas(engines, { locks: 'best-effort' }));
  });

  it('keeps databases apart, begins a new era at FLUSHALL, and sends small changes inside notifications', async () => {
    const { port } = scope.own(await startRedis());
    const [url, signal] = [`redis://127.0.0.1:${port}`, signalOf(scope)];
    const [one, other] = [
      scope.own(await by({ url }).connect('shop')),
      scope.own(await by({ url: `${url}/1` }).connect('shop')),
    ];
    const heard = await listenTo(one, signal, 'all');
    await other.pubSub.publish([{ channel: 'all', text: 'foreign' }], signal);
    await one.pubSub.publish([{ channel: 'all', text: 'own' }], signal);
    expect(await until('a packet arrives', () => heard[0])).toBe('own');
    await expectNewEra(by({ url }), () => ask(port, 'FLUSHALL'));
    const { mock } = jest.spyOn(Redis.prototype, 'sendCommand');
    await expectChangesInNotifications(by({ url }), () => mock.calls.length);
  });
});

describeNats('one URL of NATS', () => {
  it('works with TLS and the documented rights, by a URL and by a connection', async () => {
    const [certFile, keyFile] = await certificateFiles();
    const subjectsOf = (right: string): string =>
      documented('publish: [')
        .map((block) => new RegExp(`${right}: \\[(.*?)\\]`, 's').exec(block)?.[1]?.trim())
        .join(',');
    const user = `{ user: shop, password: "a/b", permissions: { publish: [${subjectsOf('publish')}], subscribe: [${subjectsOf('subscribe')}] } }`;
    const configuration = `jetstream { store_dir: data }\nauthorization { users: [${user}] }\n`;
    const plain = scope.own(await startNatsWith(configuration));
    const secure = scope.own(
      await startNatsWith(`${configuration}tls { cert_file: "${certFile}", key_file: "${keyFile}" }`),
    );
    const connection = scope.own(
      await connect({ port: secure.port, user: 'shop', pass: 'a/b', tls: { ca: cert } }),
    );
    const run = async (engine: ClusterEngine): Promise<void> =>
      workTogether(await scope.replicas([engine, engine]));
    await Promise.all(
      [{ url: `nats://shop:a%2Fb@127.0.0.1:${plain.port}` }, { connection }].map((access) =>
        run(natsEngine({ ...access, ...SHORT_LEASE })),
      ),
    );
    expect(scope.lines.filter((line) => /permission/i.test(line))).toEqual([]);
  });

  it('sends no password to a server without TLS if the URL asks for it', async () => {
    const { port } = scope.own(await startNats());
    await expectNeverGreen(
      natsEngine({ url: `tls://shop:hunter2@127.0.0.1:${port}` }),
      /cannot connect.*tls/i,
    );
  });
});
