/** The manual's setups of OpenTelemetry and Sentry, with the real SDKs. They export over HTTP, and the test reads all that arrives. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { transformSync } from '@swc/core';
import type { RunPage } from '@nest-cluster/core';
import { installDependencies } from '../application/build.js';
import { readBlocks, readPages } from '../docs/pages.js';
import { Scope } from '../integration/engines/nodes.js';
import { PostgresServer, urlOf } from '../integration/engines/postgres-server.js';
import { startRedis } from '../integration/engines/redis-server.js';
import { TraceCollector, type ExportedSpan } from '../support/trace-collector.js';
import { until } from '../support/until.js';

type Driver = 'ioredis' | 'redis' | 'pg';

interface Outcome {
  /** The names of the secrets that the tracer has received. */
  readonly leaked: string[];
  readonly spans: ExportedSpan[];
  readonly idleSpans: ExportedSpan[];
  readonly runs: RunPage['runs'];
}

const SECRETS = { token: 'token-of-ada', value: 'card-of-ada', data: 'reset-link-of-ada' };
/** A node calls its engine several times in each second. */
const IDLE_MS = 3_000;
const TIMEOUT_MS = 300_000;
const WAIT_MS = 60_000;
const scope = Scope.ofEachTest();

function findSetup(sdk: string): string {
  const blocks = readBlocks('operate/monitoring', 'Traces with OpenTelemetry');
  const setup = blocks.find((code) => code.includes(`from '@${sdk}/`));
  if (setup === undefined) throw new Error(`the manual has no setup of ${sdk}`);
  return setup;
}

/** Returns the address of the application. */
async function startNode(sdk: string, setup: string, driver: Driver, env: object): Promise<string> {
  const folder = mkdtempSync(join(installDependencies(`../long/${sdk}`), 'setup-'));
  scope.defer(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'instrument.mjs');
  const jsc = { target: 'es2022', parser: { syntax: 'typescript' } } as const;
  writeFileSync(file, transformSync(setup, { swcrc: false, jsc }).code);
  const url =
    driver === 'pg'
      ? urlOf(scope.own(await PostgresServer.start()).port)
      : `redis://127.0.0.1:${scope.own(await startRedis()).port}`;
  const child = fork(join(__dirname, '../programs/secrets-node.mjs'), {
    execArgv: ['--import', pathToFileURL(file).href],
    env: { ...env, DRIVER: driver, URL: url, SECRETS: JSON.stringify(SECRETS) },
  });
  scope.defer(() => void child.kill('SIGKILL'));
  const [address] = (await once(child, 'message', { signal: AbortSignal.timeout(WAIT_MS) })) as [string];
  return address;
}

async function traceLogin(sdk: string, setup: string, driver: Driver, env = {}): Promise<Outcome> {
  const collector = scope.own(await TraceCollector.start());
  const address = await startNode(sdk, setup, driver, { ...collector.env, ...env });
  const ask = (route: string, cookie = ''): Promise<Response> =>
    fetch(`${address}/${route}`, { headers: { cookie }, signal: AbortSignal.timeout(WAIT_MS) });

  const login = await ask('login');
  const sessionId = (await login.json()) as string;
  const cookie = login.headers.get('set-cookie')?.split(';')[0];
  expect(await (await ask('token', cookie)).json()).toBe(SECRETS.token);
  const runs = await until('both attempts have ended', async () => {
    const found = (await (await ask('runs')).json()) as RunPage['runs'];
    return found.length === 2 ? found : undefined;
  });

  // The clock of a span can differ a little from that of the test.
  const idleFrom = Date.now() + 500;
  await sleep(IDLE_MS + 1_000);
  await ask('last');
  await until('the last request is exported', () => collector.bodies.some((body) => body.includes('/last')));
  const spans = collector.listSpans();
  return {
    leaked: Object.entries({ sessionId, ...SECRETS })
      .filter(([, secret]) => collector.bodies.some((body) => body.includes(secret)))
      .map(([name]) => name),
    spans,
    idleSpans: spans.filter(({ startedAt }) => startedAt > idleFrom && startedAt < idleFrom + IDLE_MS),
    runs,
  };
}

describe.each([
  ['opentelemetry', /dbStatementSerializer/g],
  ['sentry', /ignoreSpans/g],
])('the setup of %s', (sdk, filter) => {
  it.each(['ioredis', 'redis', 'pg'] as const)(
    'exports a span for each run, no secret, and nothing from an idle node, with %s',
    async (driver) => {
      const { leaked, spans, idleSpans, runs } = await traceLogin(sdk, findSetup(sdk), driver);
      expect(leaked).toEqual([]);
      expect(idleSpans).toEqual([]);
      const traced = spans.filter(({ name }) => name === 'cron mail').map(({ traceId }) => traceId);
      expect(new Set(traced)).toEqual(new Set(runs.map(({ traceId }) => traceId)));
      // The driver is still traced: the application's own GET, or a statement.
      expect(spans.map(({ text }) => text).join()).toMatch(driver === 'pg' ? /"postgresql"/ : /"get"/i);
    },
    TIMEOUT_MS,
  );

  it.each(['ioredis', 'redis'] as const)(
    'needs its filter with %s',
    async (driver) => {
      const { leaked, idleSpans } = await traceLogin(sdk, findSetup(sdk).replace(filter, 'unknown'), driver);
      expect(leaked).toEqual(['sessionId', 'token', 'value', 'data']);
      expect(idleSpans.length > 0).toBe(sdk === 'sentry');
    },
    TIMEOUT_MS,
  );
});

it.each(['ioredis', 'redis'] as const)(
  "the manual's variable for OpenTelemetry without code hides the secrets from %s",
  async (driver) => {
    const [, name = '', value] = /`(OTEL_\w+)=(.+?)`/.exec(readPages('operate/monitoring')) ?? [];
    const setup = findSetup('opentelemetry').replace(
      /getNodeAutoInstrumentations\([^]*?\}\)/,
      'getNodeAutoInstrumentations()',
    );
    expect(setup).toContain('getNodeAutoInstrumentations()');
    expect((await traceLogin('opentelemetry', setup, driver, { [name]: value })).leaked).toEqual([]);
  },
  TIMEOUT_MS,
);
