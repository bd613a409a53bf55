/** The application in `one-process` was written for one process. Here it runs as three, on Nest 11, through a deploy and a kill. */
import { spawn, type ChildProcess } from 'node:child_process';
import { rmSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { DemoCluster } from '../../support/demo-cluster.js';
import { freePort } from '../../support/free-port.js';
import { linesOf } from '../../support/lines.js';
import { until } from '../../support/until.js';
import { buildApplication } from './build.js';
import { Telegram } from './telegram.js';

const SETUP_MS = 480_000;
const RUN_MS = 300_000;
const STREAMS = ['changes', 'progress'] as const;

interface Replica {
  readonly child: ChildProcess;
  readonly origin: string;
  readonly log: readonly string[];
  /** The ids that each stream has got, and those that it must get. */
  readonly heard: Record<(typeof STREAMS)[number], string[]>;
  readonly owed: string[];
  /** It takes requests, and its streams are open. */
  serves: boolean;
}

const hasEnded = ({ child }: Replica): boolean => child.exitCode !== null || child.signalCode !== null;
const repeated = (ids: readonly string[]): string[] => ids.filter((id, index) => ids.indexOf(id) !== index);

async function readStatus({
  origin,
}: Replica): Promise<{ release?: number; state?: string; leads?: boolean }> {
  return fetch(`${origin}/status`).then(
    (response) => response.json() as object,
    () => ({}),
  );
}

describePostgres('an application that was written for one process', () => {
  let folder: string;
  let postgres: PostgresServer;
  let telegram: Telegram;
  let env: NodeJS.ProcessEnv;
  let replicas: Replica[];
  let lastId: number;

  const serving = (): Replica[] => replicas.filter(({ serves }) => serves);
  const logged = (word: string): string[] =>
    replicas.flatMap(({ log }) =>
      log.flatMap((line) => (line.startsWith(`${word} `) ? [line.slice(word.length + 1)] : [])),
    );

  async function spawnReplica(extra: NodeJS.ProcessEnv): Promise<Replica> {
    const port = await freePort();
    const child = spawn(process.execPath, ['dist/main.js'], {
      cwd: folder,
      env: { ...env, PORT: `${port}`, ...extra },
    });
    const origin = `http://127.0.0.1:${port}`;
    const replica = {
      child,
      origin,
      log: linesOf(child),
      heard: { changes: [], progress: [] },
      owed: [],
      serves: false,
    };
    replicas.push(replica);
    return replica;
  }

  async function startReplica(release: number, extra: NodeJS.ProcessEnv = {}): Promise<Replica> {
    const replica = await spawnReplica({ RELEASE: `${release}`, ...extra });
    await until('it is green', async () => (await readStatus(replica)).state === 'green');
    expect(await readStatus(replica)).toMatchObject({ release });
    for (const stream of STREAMS)
      get(`${replica.origin}/${stream}`, (input) => {
        createInterface({ input })
          .on('line', (line) => replica.heard[stream].push(...(line.match(/(?<=^data: {"id":")[^"]+/) ?? [])))
          .on('error', () => undefined);
      }).on('error', () => undefined);
    // A subscription counts when the other nodes have learned of it.
    for (const sender of [replica, ...serving()])
      await until('its streams hear a node', async () => {
        const id = await emitOn(sender);
        await sleep(100);
        return STREAMS.every((stream) => replica.heard[stream].includes(id));
      });
    replica.serves = true;
    return replica;
  }

  async function emitOn({ origin }: Replica): Promise<string> {
    const id = `${++lastId}`;
    for (const path of ['rules', 'progress'])
      expect((await fetch(`${origin}/${path}/${id}`, { method: 'POST' })).status).toBe(201);
    return id;
  }

  /** Each serving node emits an event, and the bot gets an update. */
  async function emitOnAll(): Promise<void> {
    telegram.sendUpdate();
    const receivers = serving();
    const ids = await Promise.all(receivers.map(emitOn));
    for (const { owed } of receivers) owed.push(...ids);
  }

  async function underLoad(step: () => Promise<unknown>): Promise<void> {
    let isDone = false;
    const load = async (): Promise<void> => {
      do await emitOnAll();
      while (!(await sleep(50, isDone)));
    };
    await Promise.all([step().finally(() => (isDone = true)), load()]);
    await until('each stream has each event', () =>
      serving().every(({ heard, owed }) =>
        STREAMS.every((stream) => owed.every((id) => heard[stream].includes(id))),
      ),
    );
  }

  async function findLeader(): Promise<Replica> {
    return until('a node leads', async () => {
      const statuses = await Promise.all(serving().map(readStatus));
      return serving()[statuses.findIndex(({ leads }) => leads)];
    });
  }

  async function stopReplica(replica: Replica, signal: NodeJS.Signals): Promise<void> {
    replica.serves = false;
    await underLoad(() => {
      replica.child.kill(signal);
      return until('it has ended', () => hasEnded(replica));
    });
  }

  const awaitUpdates = () =>
    until('the bot has all updates', () => new Set(logged('handled')).size === telegram.sent);

  async function run(backend: string, test: () => Promise<void>): Promise<void> {
    await execute(postgres.port, 'drop table if exists rules_1, rules_2');
    [telegram, replicas, lastId] = [new Telegram(), [], 0];
    env = {
      ...(backend === 'a mesh' ? await DemoCluster.environment(3) : { CLUSTER_ENGINE: urlOf(postgres.port) }),
      CLUSTER_NAME: `rules-${await freePort()}`,
      HOST: '127.0.0.1',
      NO_COLOR: '1',
      DATABASE_URL: urlOf(postgres.port),
      BOT_TOKEN: '1:test',
      BOT_API: await telegram.listen(),
    };
    try {
      await test();
    } catch (cause) {
      const logs = replicas.map(({ log }) =>
        log.filter((line) => !/^(mailed|handled) /.test(line)).join('\n'),
      );
      throw new Error(`${String(cause)}\n${logs.join('\n\n')}`, { cause });
    } finally {
      for (const { child } of replicas) child.kill('SIGKILL');
      telegram.close();
    }
  }

  beforeAll(async () => {
    folder = buildApplication('one-process', join(__dirname, 'one-process/src'));
    postgres = await PostgresServer.start();
  }, SETUP_MS);

  afterAll(async () => {
    await postgres?.close();
    if (folder) rmSync(folder, { recursive: true, force: true });
  });

  it.each(['a mesh', 'PostgreSQL'])(
    'B10, N17: runs as three on %s, through a deploy and a kill',
    (backend) =>
      run(backend, async () => {
        const old = await Promise.all([1, 1, 1].map((release) => startReplica(release)));
        for (const replica of old) {
          await underLoad(() => startReplica(2));
          await stopReplica(replica, 'SIGTERM');
          expect(replica.child.signalCode).toBe('SIGTERM');
        }
        await awaitUpdates();
        expect([logged('migrated'), repeated(logged('handled')), telegram.conflicts]).toEqual([
          ['to 1', 'to 2'],
          [],
          0,
        ]);
        const { sent } = telegram;

        await stopReplica(await findLeader(), 'SIGKILL');
        await underLoad(findLeader);
        await underLoad(() => startReplica(2));
        await awaitUpdates();
        // The killed node may not have confirmed its last updates.
        expect(repeated(logged('handled')).filter((id) => Number(id) < sent)).toEqual([]);
        for (const { heard } of replicas)
          expect(STREAMS.flatMap((each) => repeated(heard[each]))).toEqual([]);
        await until('each event has a mail', () => logged('mailed').length >= lastId);
        expect(logged('mailed')).toHaveLength(lastId);
        console.info(
          `${backend}: ${lastId} events, ${telegram.sent} updates, ${repeated(logged('handled')).length} repeated`,
        );
      }),
    RUN_MS,
  );

  it(
    'N16: a node leaves after a failed shutdown hook, and a process ends after a failed start',
    () =>
      run('a mesh', async () => {
        const [first, second] = await Promise.all(
          [1, 1, 1].map((each) => startReplica(each, { WITHOUT_BOT: '1' })),
        );
        const countLeft = (): number => first?.log.filter((line) => / left; /.test(line)).length ?? 0;
        second?.child.kill('SIGTERM');
        await until('it has left', () => countLeft() === 1);
        await until('it has ended', () => second?.child.exitCode === 1);
        expect(second?.log.join()).toContain('Bot is not running!');
        const failures = [{ RELEASE: '-1' }, { PORT: new URL(first?.origin ?? '').port }];
        for (const [index, extra] of failures.entries()) {
          const failing = await spawnReplica(extra);
          await until('it has ended', () => failing.child.exitCode === 1);
          await until('it has left', () => countLeft() === index + 2);
        }
      }),
    RUN_MS,
  );

  it(
    'stops the bot of a node that shuts down while it connects',
    () =>
      run('PostgreSQL', async () => {
        const connecting: (() => void)[] = (telegram.connecting = []);
        const replica = await startReplica(1);
        await until('the bot connects', () => connecting.length > 0);
        replica.child.kill('SIGTERM');
        await until('it gives up its term', () =>
          replica.log.some((line) => line.includes('no longer leads')),
        );
        telegram.connecting = undefined;
        for (const answer of connecting) answer();
        await until('it has ended', () => hasEnded(replica));
        expect([
          replica.child.signalCode,
          replica.log.filter((line) => /WARN.*(work|signal)/.test(line)),
        ]).toEqual(['SIGTERM', []]);
      }),
    RUN_MS,
  );
});
