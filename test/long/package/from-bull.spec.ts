/** The code of `docs/start/from-bull.md` in real processes, with the real BullMQ and TypeORM. */
import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { buildApplication } from '../../package/application/build.js';
import { readBlocks } from '../../docs/pages.js';
import { Scope } from '../../system/engines/nodes.js';
import { describePostgres, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { startRedis } from '../../system/engines/redis-server.js';
import { until } from '../../support/until.js';

const PAGE = 'start/from-bull';
const TEST_MS = 600_000;
/** With its defaults, BullMQ needs up to 90 s to find a stalled job. */
const STALLED_MS = 180_000;

const scope = Scope.ofEachTest();

/** Compiles a program of `test/package/application/from-bull` with code from the page, and returns its folder. */
function buildProgram(
  manifest: Parameters<typeof buildApplication>[0],
  program: string,
  versions: Readonly<Record<string, string>>,
): string {
  const sources = mkdtempSync(join(tmpdir(), 'from-bull-'));
  scope.defer(() => rmSync(sources, { recursive: true }));
  cpSync(join(__dirname, '../../package/application/from-bull', program), sources, { recursive: true });
  mkdirSync(join(sources, 'versions'));
  for (const [name, code] of Object.entries(versions))
    writeFileSync(join(sources, `versions/${name}.ts`), code);
  const folder = buildApplication(manifest, sources);
  scope.defer(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs a process until only so many receipts are unfinished, kills it, and returns the addresses of its handler's calls. */
async function runAndKill(cwd: string, args: readonly string[], unfinished: 0 | 1): Promise<string[]> {
  const child = fork('dist/main.js', args, { cwd, env: unfinished ? { HANGS: '1' } : {}, execArgv: [] });
  const exit = once(child, 'exit');
  const calls: string[] = [];
  let hasSettled = false;
  child.on('message', (message: { to?: string; unfinished?: number }) => {
    if (message.to !== undefined) calls.push(message.to);
    else hasSettled = message.unfinished === unfinished && (!unfinished || calls.includes('hangs'));
  });
  try {
    await until(`${args[0]} has settled`, () => hasSettled || child.exitCode !== null, STALLED_MS);
    expect(child.exitCode).toBeNull();
  } finally {
    child.kill('SIGKILL');
    await exit;
  }
  return calls.sort();
}

async function readOutput(cwd: string, url: string): Promise<Record<string, unknown>> {
  const options = { cwd, env: {}, timeout: 120_000 };
  const { stdout } = await promisify(execFile)(process.execPath, ['dist/main.js', url], options);
  return JSON.parse(stdout) as Record<string, unknown>;
}

describePostgres('the guide for the move from Bull', () => {
  it(
    'leads to the same calls as BullMQ makes, after an error and after a kill',
    async () => {
      const [before = '', after = ''] = readBlocks(PAGE, 'Move a queue');
      const cwd = buildProgram(12, 'receipts', {
        'before-default': before,
        'after-default': after,
        'before-fixed': before.replace(
          '{ jobId',
          "{ attempts: 3, backoff: { type: 'fixed', delay: 1_000 }, jobId",
        ),
        'after-fixed': after.replace('retry: false', "attempts: 3, retry: () => '1s'"),
      });
      const redis = `redis://127.0.0.1:${scope.own(await startRedis()).port}`;
      const postgres = urlOf(scope.own(await PostgresServer.start()).port);
      const play = async (...args: string[]): Promise<object> => ({
        beforeKill: await runAndKill(cwd, args, 1),
        afterKill: await runAndKill(cwd, args, 0),
      });
      for (const [retries, bounces] of [
        ['default', ['bounces']],
        ['fixed', ['bounces', 'bounces', 'bounces']],
      ] as const) {
        const [onBull, onPostgres, onRedis] = await Promise.all([
          play(`before-${retries}`, redis),
          play(`after-${retries}`, postgres),
          play(`after-${retries}`, redis),
        ]);
        expect(onBull).toEqual({ beforeKill: [...bounces, 'hangs', 'works'], afterKill: ['hangs'] });
        expect({ onPostgres, onRedis }).toEqual({ onPostgres: onBull, onRedis: onBull });
      }
    },
    TEST_MS,
  );

  it(
    'runs steps in turn and urgent work first, on PostgreSQL and on Redis',
    async () => {
      const [workers = '', steps = ''] = ['workers', 'steps'].map((name) =>
        readFileSync(join(__dirname, `../../docs/printed/bull-${name}.ts`), 'utf8'),
      );
      const cwd = buildProgram(12, 'recipes', { workers, steps });
      const redis = `redis://127.0.0.1:${scope.own(await startRedis()).port}`;
      for (const url of [urlOf(scope.own(await PostgresServer.start()).port), redis]) {
        const { ahead, ...imported } = await readOutput(cwd, url);
        expect(imported).toEqual({ pages: [1, 2, 3], result: { page: 3, isDone: true } });
        expect(ahead).toBeLessThan(100);
      }
    },
    TEST_MS,
  );

  it(
    'keeps large data in a row until its run has succeeded, with the pool of TypeORM as the engine',
    async () => {
      const [uploads = ''] = readBlocks(PAGE, 'Large data');
      const cwd = buildProgram('../../features/schedules/orms', 'uploads', { uploads });
      const url = urlOf(scope.own(await PostgresServer.start()).port);
      expect(await readOutput(cwd, url)).toEqual({ scheduled: ['large'], imported: [2e6, 2e6], rows: 0 });
    },
    TEST_MS,
  );
});
