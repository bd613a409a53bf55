/** A loaded cluster of a release with web sessions and indexed schedules rolls to this build, and back (Z1, Q12). */
import { fork } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { Scope } from '../../system/engines/nodes.js';
import {
  describePostgres,
  dump,
  execute,
  PostgresServer,
  urlOf,
} from '../../system/engines/postgres-server.js';
import { describeRedis, startRedis } from '../../system/engines/redis-server.js';
import { ProcessDriver } from '../../support/process-driver.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { until } from '../../support/until.js';
import { programAt } from '../../support/program-at.js';

const PROGRAM = 'users-node.mjs';
const CURRENT = programAt(join(__dirname, '../../programs', PROGRAM));
const USERS_PER_STEP = 40;
const WAIT_MS = 60_000;
const TEST_MS = 400_000;
const scope = Scope.ofEachTest();

/** Replicas behind a load balancer, and what their users were told. */
class Shop {
  /** The visits of each user, or null after the logout. */
  readonly users = new Map<string, number | null>();
  isOpen = true;
  private readonly nodes: ProcessDriver[] = [];
  private readonly calls = new Set<Promise<unknown>>();

  constructor(private readonly env: Record<string, string>) {}

  async addNode(program: string): Promise<void> {
    const node = new ProcessDriver(fork(program, { env: this.env }));
    scope.defer(() => node.end());
    await once(node.process, 'message');
    await until('it is green', async () => (await node.ask('countNodes')) === this.nodes.length + 1, WAIT_MS);
    this.nodes.push(node);
  }

  async removeOldestNode(): Promise<void> {
    const node = this.nodes.shift();
    await Promise.allSettled(this.calls);
    await node?.ask('close');
    await node?.end();
  }

  ask(act: string, ...args: unknown[]): Promise<unknown> {
    const call = this.nodes[randomInt(this.nodes.length)]!.ask(act, ...args);
    this.calls.add(call);
    return call.finally(() => void this.calls.delete(call));
  }

  async serveUsers(lane: number): Promise<void> {
    for (let at = 0; this.isOpen; at++) {
      const id = `${lane}-${at}`;
      await Promise.all([
        this.ask('save', id, 0),
        this.ask('schedule', id, 2_000),
        this.ask('schedule', `far ${id}`, TEST_MS),
      ]);
      this.users.set(id, 0);
      expect(await this.ask('cancel', `far ${id}`)).toBe('cancelled');
      await this.visit(`${lane}-${randomInt(at + 1)}`, at % 4 === 0);
      await pause(200);
    }
  }

  /** The save after a logout is that of a slow request. */
  private async visit(id: string, logsOut: boolean): Promise<void> {
    const visits = this.users.get(id) ?? null;
    expect([id, await this.ask('read', id)]).toEqual([id, visits]);
    if (visits === null) return;
    if (logsOut) await this.ask('logOut', id);
    await this.ask('save', id, visits + 1);
    this.users.set(id, logsOut ? null : visits + 1);
  }
}

async function rollForthAndBack(
  release: string,
  url: string,
  folder: string,
  checkStep?: () => Promise<void>,
): Promise<void> {
  const released = programOfRelease(release, PROGRAM);
  const journal = join(folder, 'journal');
  const shop = new Shop({ CLUSTER_NAME: 'shop', CLUSTER_ENGINE: url, JOURNAL: journal });
  const awaitUsers = async (): Promise<void> => {
    const count = shop.users.size + USERS_PER_STEP;
    await until('further users were served', () => shop.users.size >= count, WAIT_MS);
    await checkStep?.();
  };
  const roll = async (): Promise<void> => {
    await awaitUsers();
    for (const program of [CURRENT, CURRENT, released, released]) {
      await shop.addNode(program);
      await awaitUsers();
      await shop.removeOldestNode();
      await awaitUsers();
    }
  };
  await shop.addNode(released);
  await shop.addNode(released);
  await Promise.all([
    roll().finally(() => void (shop.isOpen = false)),
    ...[0, 1, 2, 3].map((lane) => shop.serveUsers(lane)),
  ]);

  for (const [id, visits] of shop.users) expect([id, await shop.ask('read', id)]).toEqual([id, visits]);
  await until('all schedules have run', async () => (await shop.ask('countSchedules')) === 0, WAIT_MS);
  expect(readFileSync(journal, 'utf8').trim().split('\n').sort()).toEqual([...shop.users.keys()].sort());
  process.stdout.write(`${shop.users.size} users were served\n`);
}

describePostgres('a cluster of a release on PostgreSQL', () => {
  it.each([LAST_RELEASE])(
    'rolls from %s and back, and a backup role can dump it at each step',
    async (release) => {
      const { port, folder } = scope.own(await PostgresServer.start());
      await execute(
        port,
        `create role backup login password 'secret';
      alter default privileges grant usage on schemas to backup; alter default privileges grant select on tables to backup`,
      );
      await rollForthAndBack(release, urlOf(port), folder, async () =>
        expect(await dump(urlOf(port, 'backup:secret'))).toMatch(
          /nest_cluster_records.*nest_cluster_schedules/s,
        ),
      );
    },
    TEST_MS,
  );
});

describeRedis('a cluster of a release on Redis', () => {
  it.each([LAST_RELEASE])(
    'rolls from %s and back under a volatile policy',
    async (release) => {
      const { port, folder } = scope.own(
        await startRedis('--maxmemory', '64mb', '--maxmemory-policy', 'volatile-lru'),
      );
      await rollForthAndBack(release, `redis://127.0.0.1:${port}`, folder);
    },
    TEST_MS,
  );
});
