/** Nodes that meet a release whose protocol they do not speak. */
import type { INestApplicationContext } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Cluster, ClusterModule, ClusterStore, type ClusterOptions } from '@nest-cluster/core';
import { MemoryNetwork, type TransportFactory } from '@nest-cluster/core/internal';
import { VirtualTime } from '@nest-cluster/testing';

const PORT = 20_001;
const FOREIGN = `127.0.0.9:${PORT}`;
const HOSTS = [FOREIGN, ...[1, 2, 3].map((index) => `127.0.0.${index}:${PORT}`)];

let time: VirtualTime;
let network: MemoryNetwork;
let apps: INestApplicationContext[];
let events: string[];
let isForeignUp: boolean;

beforeEach(() => {
  time = new VirtualTime({ seed: 1 });
  network = new MemoryNetwork(time.runtime);
  [apps, events, isForeignUp] = [[], [], true];
});
afterEach(() => time.finish(Promise.all(apps.map((app) => app.close()))));

/** A dial of the foreign node ends as it does over TCP. */
const transport: TransportFactory = (place) => {
  const links = network.transport(place);
  const begin = links.start.bind(links);
  links.start = (self, listener) =>
    begin(self, {
      ...listener,
      dialFailed(address, failure) {
        if (address !== FOREIGN || !isForeignUp) return listener.dialFailed(address, failure);
        listener.rejected('otherVersion', 'versions 1 to 1');
        listener.dialFailed(address, 'rejected');
      },
    });
  return links;
};

async function start(more: ClusterOptions = { size: 3 }): Promise<INestApplicationContext> {
  const index = apps.length + 1;
  const strategy = { name: 'test', discover: async () => HOSTS };
  const node = { name: `n${index}`, bind: `127.0.0.${index}`, port: PORT, insecure: true };
  const cluster = ClusterModule.forRoot({
    ...node,
    strategy,
    transport,
    thread: 'main',
    runtime: time.runtime,
    ...more,
  });
  const app = await Test.createTestingModule({ imports: [cluster] }).compile();
  apps.push(app);
  app.get(Cluster).events$.subscribe(({ type }) => events.push(type));
  return time.finish(app.init());
}

const isReady = (app: INestApplicationContext): boolean =>
  app.get(Cluster).isMember && app.get(ClusterStore).ready && app.get(Cluster).leader !== null;

const foundings = (): string[] => events.filter((type) => /^leader|storeReady/.test(type));

function expectKeptOut(): void {
  for (const app of apps) {
    const { state, isMember, warnings } = app.get(Cluster);
    expect([state, isMember, app.get(ClusterStore).ready]).toEqual(['red', false, false]);
    expect(warnings.map(({ code }) => code)).toContain('CLUSTER_OTHER_VERSION');
  }
}

it.each([
  [2, { size: 3 }],
  [3, { size: 3, discoveryIntervalMs: 3_600_000 }],
  [1, {}],
  [1, { size: 1 }],
])('%i new nodes with %j found nothing until the other release has gone', async (count, options) => {
  while (apps.length < count) await start(options);
  await time.advance(120_000);
  expect(foundings()).toEqual([]);
  expectKeptOut();
  isForeignUp = false;
  await time.eventually('all are ready', () => apps.every(isReady), 40_000);
});

it('a node that was alone at first founds nothing with a later one', async () => {
  isForeignUp = false;
  await start();
  await time.advance(30_000);
  isForeignUp = true;
  await time.advance(30_000);
  await start();
  await time.advance(60_000);
  expect(foundings()).toEqual([]);
  expectKeptOut();
});

it('a running cluster goes on, and a node of its own release joins it', async () => {
  isForeignUp = false;
  const [first] = [await start(), await start()];
  await time.eventually('both are ready', () => apps.every(isReady), 40_000);
  await time.finish(first.get(ClusterStore).set('kept', 1));
  isForeignUp = true;
  await time.advance(60_000);
  expect(first.get(Cluster).warnings.map(({ code }) => code)).toContain('CLUSTER_PEER_REJECTED');
  const third = await start();
  await time.eventually('all are ready', () => apps.every(isReady));
  expect(await third.get(ClusterStore).get('kept')).toBe(1);
  expect(events).not.toContain('leadershipLost');
});
