/** A role without grants hears nothing on PostgreSQL, also during an update and a rollback. */
import { hash } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from 'pg';
import type { Story } from '../../days/story/story.js';
import { playOnVenue } from '../../support/engine-days.js';
import { act, ROLL_CALL, UNTIMED, writeLoadedStory, writeUpdate } from '../../support/loaded-stories.js';
import { expectWorkDone } from '../../support/real-days.js';
import { execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';

const LOOK_MS = 500;
const SECRET_ROW = `cluster = 'shop secret'`;

/** Listens all day to the public channels: those of leases, of the store, of all nodes and of each node. */
async function expectSilence(name: string, story: Story): Promise<void> {
  const server = await PostgresServer.start();
  const { port } = server;
  const stranger = new Client(urlOf(port, 'reports:reports'));
  const heard: string[] = [];
  const names = new Set(['all']);
  try {
    await execute(port, `create role reports login password 'reports'`);
    await stranger.on('notification', ({ channel }) => heard.push(channel)).connect();
    await stranger.query('listen nest_cluster; listen nest_cluster_store');
    const meddlings = {
      'delete the secret': () => execute(port, `delete from nest_cluster_contacts where ${SECRET_ROW}`),
      'replace the secret': () =>
        execute(port, `update nest_cluster_contacts set entry = 'restored' where ${SECRET_ROW}`),
    };
    const day = playOnVenue(name, story, { server, urlAt: urlOf, meddlings });
    do {
      // The first node creates the table.
      const sessions = await execute(
        port,
        `select entry from nest_cluster_contacts where cluster = 'shop sessions'`,
      ).catch(() => []);
      for (const { entry } of sessions) names.add(String(entry));
      for (const each of names)
        await stranger.query(`listen nest_cluster_${hash('sha1', `nest_cluster shop ${each}`)}`);
    } while (!(await Promise.race([day, pause(LOOK_MS)])));
    const journal = await day;
    expectWorkDone(journal);
    expect(names.size).toBeGreaterThan(journal.list('launched').length);
    expect(heard).toEqual([]);
  } finally {
    await stranger.end();
    await server.close();
  }
}

it.concurrent('sends nothing to the public channels in an update and a rollback, and loses no message', () =>
  expectSilence(
    'channels in an update',
    writeUpdate({ backend: 'engine', keepsNames: true }, 'stopFirst', 'first'),
  ),
);

it.concurrent('goes on if the stored secret is lost or replaced', () =>
  expectSilence(
    'lost secret',
    writeLoadedStory(
      { backend: 'engine', size: 2, pace: 3, ...UNTIMED },
      act({ type: 'meddle', how: 'delete the secret' }),
      ROLL_CALL,
      act({ type: 'meddle', how: 'replace the secret' }),
      act({ type: 'resize', to: 3, how: 'stop' }),
    ),
  ),
);
