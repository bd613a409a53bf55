/**
 * No secret leaves through a trace, a log line, an error, a metric or an answer to the read-only token. The application has the manual's
 * setup of the real OpenTelemetry or Sentry, which export over HTTP. Its backend works, refuses the calls, and then stops.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import type { RunPage } from '@nest-cluster/core';
import { installDependencies } from '../../package/application/build.js';
import { readBlocks } from '../../docs/pages.js';
import { startEtcd } from '../../system/engines/etcd-server.js';
import { startNatsWith } from '../../system/engines/nats-server.js';
import { Scope } from '../../system/engines/nodes.js';
import { execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { ask, startRedis, startSentinel } from '../../system/engines/redis-server.js';
import { freePort, freePorts } from '../../support/free-port.js';
import { TraceCollector } from '../../support/trace-collector.js';
import { until } from '../../support/until.js';

interface Backend {
  readonly env: Readonly<Record<string, string>>;
  /** Each makes calls fail in another way. */
  readonly faults: readonly (() => Promise<unknown>)[];
}

const SECRETS = {
  sessionId: 'session-id-of-ada',
  session: 'access-token-of-ada',
  value: 'card-number-of-ada',
  cacheKey: 'bearer-token-of-ada',
  cached: 'profile-of-ada',
  data: 'reset-link-of-ada',
  message: 'letter-to-ada',
  password: 'password-of-the-engine',
  secret: 'secret-of-the-whole-mesh',
  token: 'token-of-the-administrator',
  readOnlyToken: 'token-of-the-readers',
};
const READER_ROUTES = [
  '',
  'nodes',
  'leader',
  'elections',
  'keys',
  'locks',
  'groups',
  'partitions',
  'crons',
  'schedules',
  'history',
  'load',
];
/** A node calls its engine several times in each second, and a mesh asks its discovery. */
const IDLE_MS = 4_000;
const TIMEOUT_MS = 300_000;
const WAIT_MS = 60_000;
const scope = Scope.ofEachTest();

async function startMesh(): Promise<Backend> {
  const port = await freePorts(6, '127.0.0.1');
  const env = {
    CLUSTER_SECRET: SECRETS.secret,
    CLUSTER_SIZE: '3',
    CLUSTER_BIND: '127.0.0.1',
    HOSTS: [0, 2, 4].map((at) => `127.0.0.1:${port + at}`).join(),
  };
  const peers = [2, 4].map((at) => forkNode({ ...env, CLUSTER_PORT: String(port + at) }, []));
  for (const { stdout, stderr } of peers) [stdout, stderr].forEach((stream) => stream?.resume());
  return {
    env: { ...env, CLUSTER_PORT: String(port) },
    faults: [async () => peers.forEach((peer) => peer.kill('SIGSTOP'))],
  };
}

async function startPostgres(): Promise<Backend> {
  const server = scope.own(await PostgresServer.start());
  await execute(server.port, `create role shop login superuser password '${SECRETS.password}'`);
  const refuse = (table: string): string =>
    `alter table nest_cluster_${table} add check (bytes is null or ${table === 'entries' ? `key = ''` : 'false'}) not valid`;
  return {
    env: { URL: urlOf(server.port, `shop:${SECRETS.password}`) },
    faults: [() => execute(server.port, ['entries', 'schedules'].map(refuse).join(';')), () => server.kill()],
  };
}

async function startRedisAs(shape: 'single' | 'cluster' | 'sentinel'): Promise<Backend> {
  const flags = `--cluster-enabled yes --cluster-announce-ip 127.0.0.1 --cluster-port ${await freePort()}`;
  const server = scope.own(await startRedis(...(shape === 'cluster' ? flags.split(' ') : [])));
  const change = (...rules: string[]): Promise<string> =>
    ask(server.port, 'ACL', 'SETUSER', 'shop', ...rules);
  await change('on', `>${SECRETS.password}`, '~*', '&*', '+@all');
  if (shape === 'cluster') {
    await ask(server.port, 'CLUSTER', 'ADDSLOTSRANGE', '0', '16383');
    await until('all slots are served', async () =>
      (await ask(server.port, 'CLUSTER', 'INFO')).includes('state:ok'),
    );
  }
  const { port } = shape === 'sentinel' ? scope.own(await startSentinel(server)) : server;
  return {
    env: { URL: `redis://shop:${SECRETS.password}@127.0.0.1:${port}` },
    faults: [
      () => change('-@scripting'),
      () => change('off').then(() => ask(server.port, 'CLIENT', 'KILL', 'USER', 'shop')),
      () => server.kill(),
    ],
  };
}

async function startNats(): Promise<Backend> {
  const configure = (denied: string): string => `jetstream { store_dir: data }
    authorization { users: [{ user: shop, password: "${SECRETS.password}", permissions: { publish: { deny: "${denied}" } } }] }`;
  const server = scope.own(await startNatsWith(configure('nothing')));
  const refuse = async (): Promise<void> => {
    writeFileSync(join(server.folder, 'nats.conf'), configure('nest-cluster.store.>'));
    server.signal('SIGHUP');
  };
  return {
    env: { URL: `nats://shop:${SECRETS.password}@127.0.0.1:${server.port}` },
    faults: [refuse, () => server.kill()],
  };
}

const BACKENDS = {
  mesh: startMesh,
  pg: startPostgres,
  ioredis: () => startRedisAs('single'),
  'ioredis 5': () => startRedisAs('single'),
  'node-redis': () => startRedisAs('single'),
  'Redis Cluster': () => startRedisAs('cluster'),
  Sentinel: () => startRedisAs('sentinel'),
  NATS: startNats,
  async etcd(): Promise<Backend> {
    const server = scope.own(await startEtcd());
    return { env: { URL: `etcd://127.0.0.1:${server.port}` }, faults: [() => server.kill()] };
  },
};

function forkNode(env: object, execArgv: string[]): ReturnType<typeof fork> {
  const child = fork(join(__dirname, '../../programs/secrets-node.mjs'), {
    execArgv,
    silent: true,
    env: { ...env, NO_COLOR: '1', SECRETS: JSON.stringify(SECRETS) },
  });
  scope.defer(() => void child.kill('SIGKILL'));
  return child;
}

/** Returns the address of a file with the manual's setup. Sentry runs without the option that shows the cluster's spans, unless it is asked for. */
function writeSetup(tracer: string): string {
  const [sdk] = tracer.split(' ');
  const setup = readBlocks('operate/monitoring', 'Traces with OpenTelemetry').find((code) =>
    code.includes(`from '@${sdk}/`),
  );
  if (setup === undefined) throw new Error(`the manual has no setup of ${sdk}`);
  const folder = mkdtempSync(join(installDependencies(`../../long/package/${sdk}`), 'setup-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'instrument.mjs');
  writeFileSync(file, tracer === 'sentry' ? setup.replace('enableOpenTelemetrySetup: true,', '') : setup);
  return pathToFileURL(file).href;
}

/** The names of the secrets that the text contains: as they are, in hex, or in base64 at any offset. */
function findSecrets(text: string): string[] {
  const joined = text.replace(/\s|\\n/g, '');
  const formsOf = (secret: string): string[] => [
    secret,
    Buffer.from(secret).toString('hex'),
    ...[0, 1, 2].map((at) => Buffer.from(secret.slice(at)).toString('base64').slice(0, -4)),
  ];
  return Object.entries(SECRETS).flatMap(([name, secret]) =>
    formsOf(secret).some((form) => joined.includes(form)) ? name : [],
  );
}

/** Collects the events of the dashboard. */
async function followEvents(address: string, token: string): Promise<{ text: string }> {
  const [events, ending] = [{ text: '' }, new AbortController()];
  scope.defer(() => ending.abort());
  const { body } = await fetch(`${address}/cluster/events`, {
    headers: { authorization: `Bearer ${token}` },
    signal: ending.signal,
  });
  const read = async (): Promise<void> => {
    for await (const chunk of body ?? []) events.text += Buffer.from(chunk).toString();
  };
  read().catch(() => undefined);
  return events;
}

it.each([
  ...Object.keys(BACKENDS).map((backend) => ['opentelemetry', backend]),
  ...['mesh', 'pg', 'ioredis', 'node-redis', 'Sentinel', 'etcd'].map((backend) => ['sentry', backend]),
  ...['pg', 'ioredis'].map((backend) => ['sentry with spans', backend]),
] as [string, keyof typeof BACKENDS][])(
  'no secret leaves with %s on %s.',
  async (tracer, backend) => {
    const setup = writeSetup(tracer);
    const collector = scope.own(await TraceCollector.start());
    const { env, faults } = await BACKENDS[backend]();
    const node = forkNode({ ...env, ...collector.env, BACKEND: backend }, ['--import', setup]);
    let [log, answers] = ['', ''];
    for (const stream of [node.stdout, node.stderr])
      stream?.on('data', (chunk: Buffer) => (log += chunk.toString()));
    const [address] = (await once(node, 'message', { signal: AbortSignal.timeout(WAIT_MS) }).catch(() => {
      throw new Error(`the application has not started:\n${log.slice(-3_000)}`);
    })) as [string];
    const get = (route: string): Promise<Response> =>
      fetch(`${address}/${route}`, {
        headers: { authorization: `Bearer ${SECRETS.readOnlyToken}` },
        signal: AbortSignal.timeout(WAIT_MS),
      });
    const explain = (error: unknown): never => {
      throw new Error(
        `${String(error)}; the exit code is ${node.exitCode}, and the log ends with:\n${log.slice(-3_000)}`,
      );
    };
    const call = async (route: string): Promise<unknown> => (await get(route).catch(explain)).json();
    const readAll = async (): Promise<number[]> => {
      const responses = await Promise.all(
        ['metrics', ...READER_ROUTES.map((route) => `cluster/${route}`)].map(get),
      );
      for (const response of responses) answers += await response.text();
      return responses.map(({ status }) => status);
    };
    const ofReader = await followEvents(address, SECRETS.readOnlyToken);
    const ofAdministrator = await followEvents(address, SECRETS.token);

    await until('all calls succeed', async () => (await call('work')) === 0, WAIT_MS);
    expect(await call('read')).toEqual([SECRETS.session, SECRETS.value]);
    await call('own');
    expect(new Set(await readAll())).toEqual(new Set([200]));
    const hasClient = !['mesh', 'NATS', 'etcd'].includes(backend);
    await until('the schedules have run', async () => {
      const { schedules } = (await call('cluster/schedules')) as { schedules: unknown[] };
      return schedules.length === 0;
    });
    const runs = hasClient ? ((await call('runs')) as RunPage['runs']) : [];

    // The clock of a span can differ a little from that of the test.
    const idleFrom = Date.now() + 500;
    await sleep(IDLE_MS + 1_000);
    for (const fault of faults) {
      await fault();
      await until('calls fail', async () => Number(await call('work')) > 0, WAIT_MS);
      await readAll();
    }
    await call('last');
    await until('the last request is exported', () =>
      collector.bodies.some((body) => body.includes('/last')),
    );

    const spans = collector.listSpans();
    expect({
      traces: findSecrets(collector.bodies.join()),
      log: findSecrets(log),
      answers: findSecrets(answers + ofReader.text),
      eventsOfAdministrator: findSecrets(ofAdministrator.text).filter((name) => name.startsWith('session')),
      idleSpans: spans
        .filter(({ startedAt }) => startedAt > idleFrom && startedAt < idleFrom + IDLE_MS)
        .map(({ name }) => name),
    }).toEqual({ traces: [], log: [], answers: [], eventsOfAdministrator: [], idleSpans: [] });
    expect(spans.filter(({ text }) => /"eval|\.nest_cluster_/i.test(text)).map(({ name }) => name)).toEqual(
      [],
    );
    expect(findSecrets(ofAdministrator.text)).toContain('value');
    expect(ofReader.text).toContain('session:#');
    if (hasClient) expect(collector.bodies.join()).toContain('call_of_request');
    if (!hasClient || tracer === 'sentry') return;
    expect(collector.bodies.join()).toContain('call_of_handler');
    const traced = spans.filter(({ name }) => name === 'cron mail').map(({ traceId }) => traceId);
    expect(runs).not.toEqual([]);
    expect(traced).toEqual(expect.arrayContaining(runs.map(({ traceId }) => traceId)));
  },
  TIMEOUT_MS,
);
