/** A role without grants hears nothing on PostgreSQL, also during an update and a rollback. */
import { hash } from 'node:crypto';
import { Client } from 'pg';
import { Scope } from '../../system/engines/nodes.js';
import { execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import {
  allWork,
  CURRENT,
  expectNothingLost,
  running,
  shutDown,
  start,
} from '../../support/loaded-cluster.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import { green } from '../../support/store-driver.js';

const SLOTS = [0, 1, 2];
const scope = Scope.ofEachTest();

/** Listens to the public channels: those of leases, of the store, of all nodes and of each node. Resolves with the number of packets. */
async function countPackets(port: number): Promise<number> {
  const stranger = new Client(urlOf(port, 'reports:reports'));
  let count = 0;
  await stranger.on('notification', () => count++).connect();
  try {
    const sessions = await execute(
      port,
      `select entry from nest_cluster_contacts where cluster = 'releases sessions'`,
    );
    for (const name of ['all', ...sessions.map(({ entry }) => String(entry))])
      await stranger.query(`listen nest_cluster_${hash('sha1', `nest_cluster releases ${name}`)}`);
    await stranger.query('listen nest_cluster; listen nest_cluster_store');
    await allWork();
    await stranger.query('select');
    return count;
  } finally {
    await stranger.end();
  }
}

async function startNode(program: string, run: string, slot: number, port: number): Promise<void> {
  const node = start(program, run, slot, { CLUSTER_ENGINE: urlOf(port) });
  await green([node]);
  await node.ask('load');
}

it('sends nothing to the public channels in an update and a rollback, and loses no message', async () => {
  const released = programOfRelease(LAST_RELEASE, 'loaded-node.mjs');
  const { port } = scope.own(await PostgresServer.start());
  await execute(port, `create role reports login password 'reports'`);
  await Promise.all(SLOTS.map((slot) => startNode(released, `old-${slot}`, slot, port)));
  const heard: boolean[] = [];
  for (const [program, from, to] of [
    [CURRENT, 'old', 'new'],
    [released, 'new', 'back'],
  ] as const)
    for (const slot of SLOTS) {
      await shutDown(`${from}-${slot}`);
      await startNode(program, `${to}-${slot}`, slot, port);
      heard.push((await countPackets(port)) > 0);
    }
  expect(heard).toEqual(Array(6).fill(false));
  await Promise.all([...running.values()].map((node) => node.ask('rest')));
  await expectNothingLost([...running.values()]);
}, 600_000);

it('goes on if the stored secret is lost or replaced', async () => {
  const { port } = scope.own(await PostgresServer.start());
  await execute(port, `create role reports login password 'reports'`);
  await Promise.all([0, 1].map((slot) => startNode(CURRENT, `first-${slot}`, slot, port)));
  await execute(port, `delete from nest_cluster_contacts where cluster = 'releases secret'`);
  await allWork();
  await execute(
    port,
    `update nest_cluster_contacts set entry = 'restored' where cluster = 'releases secret'`,
  );
  await startNode(CURRENT, 'later', 2, port);
  expect(await countPackets(port)).toBe(0);
}, 300_000);
