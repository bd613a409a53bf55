/** The adapters in the middle of a rolling update: one process of the last release, and two of this build. One has a further gateway. */
import { randomBytes } from 'node:crypto';
import { io, type Socket } from 'socket.io-client';
import { forkNodes } from '../../support/fork-nodes.js';
import { freePort } from '../../support/free-port.js';
import { LAST_RELEASE, programOfRelease } from '../../support/release.js';
import type { StoreDriver } from '../../support/store-driver.js';
import { until } from '../../support/until.js';

const PROGRAM = 'adapters-node.mjs';
const NAMES = ['old', 'same', 'wider'];
const nodes: StoreDriver[] = [];
const clients: Socket[] = [];
let [old, same, wider] = [] as unknown as [StoreDriver, StoreDriver, StoreDriver];

const askAll = <Result>(act: string) => Promise.all(nodes.map((node) => node.ask<Result>(act)));
const heard = async (text: string) =>
  (await askAll<string[]>('heard')).map((all) => all.filter((one) => one.startsWith(text)).length);

async function connect(node: StoreDriver, path = '/public', auth = {}) {
  const client = io(await node.ask<string>('url'), {
    path,
    auth,
    transports: ['websocket'],
    forceNew: true,
    reconnection: false,
  });
  const got: string[] = [];
  clients.push(
    client
      .on('test', (text: string) => got.push(text))
      .on('ask', (done: (ok: boolean) => void) => done(true)),
  );
  await until('it is connected', () => client.connected);
  return { client, got };
}

beforeAll(async () => {
  const env = {
    CLUSTER_NAME: 'adapters',
    CLUSTER_SIZE: '3',
    CLUSTER_SECRET: randomBytes(32).toString('hex'),
    CLUSTER_GOSSIP_PORT: String(await freePort()),
  };
  for (const name of NAMES) {
    const program = name === 'old' ? programOfRelease(LAST_RELEASE, PROGRAM) : PROGRAM;
    nodes.push(
      ...(await forkNodes(program, [name], {
        ...env,
        PATHS: name === 'wider' ? '/public,/live,/admin' : '/public,/live',
      })),
    );
  }
  [old, same, wider] = nodes as [StoreDriver, StoreDriver, StoreDriver];
  await until('all know each other', async () => (await askAll('isReady')).every(Boolean));
}, 300_000);

afterAll(async () => {
  for (const client of clients) client.disconnect();
  await Promise.all(nodes.map((node) => node.end()));
});

it('socket.io reaches the clients of the same path in all directions, and no others', async () => {
  const visitors = await Promise.all(nodes.map((node) => connect(node)));
  for (const path of ['/admin', '/live']) await wider.ask('broadcast', 'secret', path);
  for (const [index, node] of nodes.entries()) {
    await node.ask('broadcast', NAMES[index]);
    expect(await node.ask('askClients')).toEqual([true, true, true]);
  }
  expect(visitors.map(({ got }) => got)).toEqual([NAMES, NAMES, NAMES]);
  visitors[1]?.client.disconnect();
  await until('only remote clients are left', async () => (await same.ask('ownClients')) === 0);
  expect(await same.ask('throwInCallback')).toBe('a bug');
});

it('requests, errors and events of microservices pass between the releases', async () => {
  for (const [from, to] of [
    [old, 'same'],
    [same, 'old'],
  ] as const) {
    expect(await from.ask('send', to, 'range', 3)).toEqual([0, 1, 2]);
    await expect(from.ask('send', to, 'fail', 1)).rejects.toThrow('torn');
    await from.ask('emit', 'note', 'for all');
  }
  await same.ask('emitTo', 'old', 'for one');
  await until('all have both events', async () => (await heard('for all')).join() === '2,2,2');
  expect(await heard('for one')).toEqual([1, 0, 0]);
});

it('the throttler adds up the requests of both releases', async () => {
  for (const [index, node] of [old, same, old, wider].entries()) {
    expect(await node.ask('hit')).toBe(index + 1);
    await until('all have the count', async () => new Set(await askAll('counts')).size === 1);
  }
});

it('nodes have streams, queue groups and wildcards', async () => {
  expect(await same.ask('send', 'wider', 'range', 2_000)).toHaveLength(2_000);
  expect(await same.ask('send', 'wider', 'ticks', 3)).toEqual([0, 1, 2]);
  await until('the stream has ended', async () => (await heard('no more ticks')).join() === '0,0,1');
  for (let job = 0; job < 20; job++) await same.ask('emit', 'job.mail', 'job');
  await same.ask('publish', 'audit.login');
  await until('all have the message', async () => (await heard('audit.login')).join() === '1,1,1');
  expect((await heard('job')).reduce((sum, count) => sum + count)).toBe(20);
});

it('a client of a node that shuts down recovers on another one', async () => {
  const { client, got } = await connect(wider, '/live');
  const { id } = client;
  await wider.ask('broadcast', 'before', '/live');
  await until('it has an offset', () => got.length === 1);
  await wider.ask('close');
  await wider.end();
  await same.ask('broadcast', 'meanwhile', '/live');
  const back = await connect(same, '/live', {
    pid: client['_pid'] as string,
    offset: client['_lastOffset'] as string,
  });
  expect([back.client.id, back.got]).toEqual([id, ['meanwhile']]);
});
