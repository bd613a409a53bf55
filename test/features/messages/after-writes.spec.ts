/** A message does not overtake awaited writes (B9), and a node hears of the messages that it has lost (B1). */
import { ClusterBus, ClusterEvents, type ClusterStore, type MessagesMissedEvent } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';

let cluster: ClusterTestingModule;
/** What the handler of b has read. */
let seen: unknown[];
let missed: MessagesMissedEvent[];

const busOf = (name: string): ClusterBus => cluster.node(name).get(ClusterBus);
const storeOf = (name: string): ClusterStore => cluster.node(name).store;

async function start(backend: 'mesh' | 'engine'): Promise<void> {
  [seen, missed] = [[], []];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend,
    nodes: ['a', 'b', 'c'],
    module: (node) => ({ imports: [node] }),
  });
  busOf('b').handle('changed', ({ body }) => void seen.push(storeOf('b').peek(String(body))));
  cluster
    .node('b')
    .get(ClusterEvents)
    .subscribe('messagesMissed', (event) => void missed.push(event));
  await cluster.advance(1_000);
}

afterEach(() => cluster.close());

describe('on an engine whose changes reach one node late', () => {
  let delayMs: number;

  beforeEach(async () => {
    await start('engine');
    delayMs = 500;
    const late = cluster.engine.connections[1];
    cluster.engine.fault = ({ part, type }, connection) =>
      part === 'store' && type === 'event' && connection === late ? { delayMs } : undefined;
  });

  it('lets messages and requests wait for the writes, in their order', async () => {
    await storeOf('a').set('price', 1);
    busOf('a').publish('changed', 'price');
    busOf('a').send('b', 'changed', 'none');
    await cluster.finish(busOf('a').request('b', 'changed', 'price'));
    expect(seen).toEqual([1, undefined, 1]);
    expect(missed).toEqual([]);
  });

  it('lets an answer wait for the writes of its handler', async () => {
    busOf('a').handle('order', () => storeOf('a').set('order', 7));
    await cluster.advance(1_000);
    const read = busOf('b')
      .request('a', 'order')
      .then(() => storeOf('b').peek('order'));
    expect(await cluster.finish(read)).toBe(7);
  });

  it('holds up no other sender', async () => {
    await storeOf('a').set('price', 1);
    busOf('a').publish('changed', 'price');
    await busOf('c').request('b', 'changed', 'price');
    expect(seen).toEqual([undefined]);
  });

  it('loses no message of a burst that has waited', async () => {
    let count = 0;
    busOf('b').handle(
      'burst',
      async () => void (count += await Promise.resolve(Number(storeOf('b').peek('price')))),
    );
    await cluster.advance(1_000);
    await storeOf('a').set('price', 1);
    for (let round = 0; round < 25; round++) {
      for (let at = 0; at < 1_000; at++) busOf('a').publish('burst', at);
      await cluster.advance(1);
    }
    await cluster.advance(2_000);
    expect(count).toBe(25_000);
  });

  it('handles the message of a sender that has stopped meanwhile', async () => {
    await storeOf('a').set('price', 1);
    busOf('a').publish('changed', 'price');
    await cluster.node('a').stop();
    await cluster.advance(1_000);
    expect(seen).toEqual([1]);
  });

  it('gives up after 3 s, and reports those messages when the store has caught up', async () => {
    delayMs = 8_000;
    await storeOf('a').set('price', 1);
    busOf('a').publish('changed', 'price');
    await cluster.advance(2_900);
    expect(seen).toEqual([]);
    await cluster.advance(200);
    busOf('a').publish('changed', 'price');
    await cluster.advance(100);
    expect([seen, missed]).toEqual([[undefined, undefined], []]);
    await cluster.advance(5_000);
    expect(missed).toMatchObject([{ topic: '*', from: 'a', missed: 2 }]);
  });
});

it('lets a message wait for the end of a page of changes that leaves out its write', async () => {
  await start('engine');
  const { mirror, feed } = Reflect.get(storeOf('b').internals.access.running(), 'running');
  const { follow } = feed.engine;
  const page: (() => void)[] = [];
  feed.engine.follow = (after: number, changed: (change: unknown) => void, signal: AbortSignal) =>
    follow(after, (change: unknown) => page.push(() => changed(change)), signal);
  feed.following.abort();
  await cluster.advance(1_000);
  await storeOf('a').set('price', 1);
  busOf('a').publish('changed', 'price');
  await storeOf('a').set('reason', 'sale');
  await storeOf('a').set('price', 2);
  await cluster.advance(100);
  expect([page.length, mirror.get('price')]).toEqual([3, undefined]);
  for (const deliver of page.slice(1)) deliver();
  await cluster.advance(100);
  expect([seen, missed]).toEqual([[2], []]);
});

describe('in a mesh', () => {
  beforeEach(() => start('mesh'));

  it.each<[string, (store: ClusterStore) => Promise<unknown>]>([
    ['local', (store) => store.set('price', 1, { ack: 'local' })],
    ['ephemeral', (store) => store.set('price', 1, { lifetime: 'node' })],
  ])(
    'lets a message wait for a %s write, although an earlier one has begun its frame',
    async (_kind, write) => {
      await Promise.resolve();
      busOf('a').publish('changed', 'none');
      await write(storeOf('a'));
      busOf('a').publish('changed', 'price');
      await cluster.advance(0);
      expect(seen).toEqual([undefined, 1]);
    },
  );

  it('lets a message wait for a conditional write, which comes from the leader', async () => {
    if (cluster.node('b').isLeader) cluster.node('b').leadership.stepDown();
    await cluster.advance(5_000);
    const leader = String(cluster.leader?.name);
    const writer = leader === 'a' ? 'c' : 'a';
    cluster.split([leader], ['b']);
    await cluster.finish(storeOf(writer).set('price', 1, { if: 'absent' }));
    busOf(writer).publish('changed', 'price');
    await cluster.advance(200);
    cluster.heal();
    await cluster.advance(3_000);
    expect(seen).toEqual([1]);
  });

  it('tells a node that was cut off, also if the sender has been replaced since', async () => {
    cluster.split(['a', 'c'], ['b']);
    await cluster.advance(20_000);
    for (const name of ['a', 'c', 'c']) busOf(name).publish('changed', 'price');
    await cluster.node('a').stop();
    await cluster.node('a').start();
    busOf('a').publish('changed', 'price');
    await cluster.advance(20_000);
    cluster.heal();
    await cluster.advance(30_000);
    expect(missed.map(({ topic, from, missed }) => `${missed} of ${topic} from ${from}`).sort()).toEqual([
      '1 of * from a',
      '2 of * from c',
    ]);
  });

  it('reports nothing while the other nodes are replaced', async () => {
    for (const name of ['a', 'c']) {
      busOf(name).publish('changed', 'price');
      await cluster.node(name).stop();
      await cluster.node(name).start();
      await cluster.advance(20_000);
    }
    expect([seen.length, missed]).toEqual([2, []]);
  });
});

it.each(['mesh', 'engine'] as const)(
  'tells a node of a %s that has left and joined again',
  async (backend) => {
    await start(backend);
    await cluster.finish(cluster.node('b').cluster.leave());
    busOf('a').publish('changed', 'price');
    await cluster.advance(1_000);
    await cluster.finish(cluster.node('b').cluster.rejoin());
    await cluster.advance(10_000);
    expect(missed).toContainEqual(expect.objectContaining({ topic: '*', from: 'a' }));
  },
);
