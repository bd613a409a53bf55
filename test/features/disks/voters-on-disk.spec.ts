/** Conditional entries, jobs, tokens and voters over a stop of all nodes, in virtual time (R2, R3, R5, R7). */
import {
  ClusterCron,
  ClusterLocks,
  registerLease,
  type ClusterOptions,
  type ClusterTick,
} from '@nest-cluster/core';
import type { MemoryDisk } from '@nest-cluster/core/internal';
import { ClusterTestingModule, MemoryLeaseServer, type TestNode } from '@nest-cluster/testing';
import { Injectable } from '@nestjs/common';

let cluster: ClusterTestingModule;
let ticks: Set<number>;

@Injectable()
class Job {
  @ClusterCron('* * * * * *', { name: 'job', missed: 'each' })
  run({ scheduledAt }: ClusterTick): void {
    ticks.add(scheduledAt / 1_000);
  }
}

const node = (name: string): TestNode => cluster.node(name);
const claim = (name: string, key: string, ttl?: number): Promise<number> =>
  cluster.finish(node(name).store.set(key, name, { if: 'absent', ...(ttl && { ttl }) }));
const read = async (name: string, key: string): Promise<unknown> =>
  (await cluster.finish(node(name).store.read(key))).value;
const tokenAt = (name: string): Promise<number> =>
  cluster.finish(
    node(name)
      .get(ClusterLocks)
      .run('lock', async ({ token }) => token),
  );

const discover = async (): Promise<string[]> => [1, 2, 3, 4].map((host) => `127.0.0.${host}:20001`);
const LISTING = { name: 'list', listsAll: true, discover };

function engine(server = new MemoryLeaseServer()): ClusterOptions {
  const register = server.register();
  return {
    leadership: { provider: registerLease('memory', () => ({ leaseMs: 2_000, register: () => register })) },
  };
}

async function start(nodes: readonly string[], options: ClusterOptions = {}): Promise<void> {
  ticks = new Set();
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    disks: true,
    nodes,
    module: (own) => ({ imports: [own], providers: [Job] }),
    options,
  });
  await cluster.advance(3_000);
}

async function stopInOrder(): Promise<void> {
  for (const each of cluster.nodes) await each.stop();
}

const joined = (name: string): Promise<void> =>
  cluster.eventually(`${name} has joined`, () => node(name).cluster.hasJoined && node(name).store.ready);

afterEach(() => cluster.close());

it.each<[string, string[], () => ClusterOptions]>([
  ['one node', ['a'], () => ({})],
  ['one node with a lease in an engine', ['a'], engine],
  ['a size', ['a', 'b', 'c'], () => ({})],
  ['a sizeMin', ['a', 'b', 'c'], () => ({ size: undefined, sizeMin: 2, strategy: LISTING })],
  [
    'names',
    ['a', 'b', 'c'],
    () => ({ strategy: { name: 'named', discover, voters: () => ['a', 'b', 'c'] } }),
  ],
  ['a lease in an engine', ['a', 'b', 'c'], engine],
])('R2, R3, R7: the majority that has shut down first continues: %s', async (_, names, options) => {
  await start(names, options());
  const revision = await claim('a', 'kept');
  await claim('a', 'short', 20_000);
  await claim('a', 'long', 200_000);
  const token = await tokenAt('a');
  await stopInOrder();
  await cluster.advance(30_000);
  for (const name of names.slice(0, 2)) await node(name).start();
  await joined('a');
  expect(await cluster.finish(node('a').store.read('kept'))).toMatchObject({ value: 'a', revision });
  expect([await read('a', 'short'), await read('a', 'long')]).toEqual([undefined, 'a']);
  expect(await tokenAt('a')).toBeGreaterThan(token);
  await cluster.eventually('the job has caught up', () => Math.max(...ticks) >= cluster.now / 1_000 - 2);
  expect(ticks.size).toBe(Math.max(...ticks) - Math.min(...ticks) + 1);
  expect(ticks.size).toBeGreaterThan(30);
  expect(node('a').cluster.losses).toEqual([]);
});

it.each([
  ['own votes', (): ClusterOptions => ({})],
  ['a lease in an engine', engine],
])(
  'R2, V8: a node names the directories that it lacks, and continues after a recovery: %s',
  async (_, options) => {
    await start(['a', 'b', 'c'], { ...options(), size: undefined, strategy: LISTING });
    await claim('a', 'kept');
    await stopInOrder();
    await node('a').start();
    await cluster.advance(40_000);
    await expect(claim('a', 'new')).rejects.toMatchObject({ code: 'CLUSTER_NO_LEADER' });
    const { state, voters, warnings } = node('a').cluster;
    expect([state, voters.missing, node('a').store.ready]).toEqual(['red', ['b', 'c'], false]);
    expect(warnings.find(({ code }) => code === 'CLUSTER_MAJORITY_LOST')?.message).toContain('directories');
    await cluster.finish(node('a').cluster.recover({ ended: ['b', 'c'] }));
    await joined('a');
    expect(await read('a', 'kept')).toBe('a');
    expect(node('a').cluster.losses.map(({ cause }) => cause)).toEqual(['votersLost']);
  },
);

it('R3: a single node without a size reports no loss', async () => {
  await start(['a'], { size: undefined });
  await stopInOrder();
  await cluster.advance(30_000);
  await node('a').start();
  await cluster.eventually('the job has caught up', () => ticks.size > 30);
  expect(ticks.size).toBe(Math.max(...ticks) - Math.min(...ticks) + 1);
  expect(node('a').cluster.losses).toEqual([]);
});

it.each([
  [['a'], ['votersLost']],
  [['a', 'b'], []],
])('R2: three named voters become %j during a stop, which reports %j', async (fewer, causes) => {
  let names = ['a', 'b', 'c'];
  await start(names, { size: undefined, strategy: { name: 'named', discover, voters: () => names } });
  await claim('a', 'kept');
  await stopInOrder();
  names = fewer;
  for (const name of names) await node(name).start();
  await joined('a');
  expect(await read('a', 'kept')).toBe('a');
  expect(node('a').cluster.losses.map(({ cause }) => cause)).toEqual(causes);
});

describe('R2: without a size, after c has written alone', () => {
  beforeEach(async () => {
    await start(['a', 'b', 'c'], { size: undefined });
    await cluster.advance(20_000);
    for (const name of ['a', 'b']) await node(name).stop();
    await cluster.advance(20_000);
    await cluster.finish(node('c').store.set('last', 'c'));
    await node('c').stop();
  });

  it('a waits for the others', async () => {
    await node('a').start();
    await cluster.advance(20_000);
    expect([node('a').store.ready, node('a').isLeader]).toEqual([false, false]);
    expect(node('a').cluster.warnings.map(({ code }) => code)).toContain('CLUSTER_FOUNDING_WAITS');
    for (const name of ['b', 'c']) await node(name).start();
    await joined('a');
    expect(node('a').store.peek('last')).toBe('c');
    expect(node('a').cluster.losses).toEqual([]);
  });

  it('nodes that were killed together continue as soon as all are back', async () => {
    await cluster.restart();
    await cluster.advance(20_000);
    const files = cluster.nodes.map(({ disk }) => [disk, { file: (disk as MemoryDisk).copy() }] as const);
    await cluster.close();
    for (const [disk, killed] of files) Object.assign(disk, killed);
    const since = cluster.now;
    await cluster.restart();
    await joined('a');
    expect(cluster.now - since).toBeLessThan(15_000);
    expect(node('a').cluster.losses).toEqual([]);
  });

  it('a reports a possible loss if they do not come', async () => {
    await node('a').start();
    await joined('a');
    expect(node('a').cluster.losses.map(({ cause }) => cause)).toEqual(['votersLost']);
  });

  it('c reports no loss beside empty nodes', async () => {
    for (const name of ['a', 'b'])
      for (const table of Object.values((node(name).disk as MemoryDisk).file)) table.clear();
    await cluster.restart();
    await joined('a');
    expect(node('a').store.peek('last')).toBe('c');
    expect(node('c').cluster.losses).toEqual([]);
  });
});

it('R5: a single node refuses locks while its disk fails, and stores everything afterwards', async () => {
  await start(['a']);
  await claim('a', 'before');
  node('a').disk.failure = new Error('no space left');
  await cluster.advance(2_000);
  await expect(tokenAt('a')).rejects.toMatchObject({ code: 'CLUSTER_DISK_FAILED' });
  expect(await node('a').store.get('before')).toBe('a');
  node('a').disk.failure = undefined;
  await cluster.advance(10_000);
  await claim('a', 'after');
  await cluster.restart();
  expect([await read('a', 'before'), await read('a', 'after')]).toEqual(['a', 'a']);
});

it('R5: the others restart and decide while the disk of the leader fails', async () => {
  await start(['a', 'b', 'c']);
  const leader = cluster.leader as TestNode;
  leader.disk.failure = new Error('no space left');
  await cluster.advance(2_000);
  for (const other of cluster.nodes.filter((each) => each !== leader)) {
    await other.stop();
    await other.start();
    await joined(other.name);
    await claim(other.name, other.name);
  }
  expect(leader.cluster.losses).toEqual([]);
});

it.each([[['a']], [['a', 'b', 'c']]])(
  'R3, R5: nodes that start with failed disks serve reads, and issue no token that they would forget: %j',
  async (names) => {
    await start(names);
    await claim('a', 'kept');
    await stopInOrder();
    for (const each of cluster.nodes) each.disk.failure = new Error('no space left');
    for (const each of cluster.nodes) await each.start();
    await cluster.advance(15_000);
    expect(cluster.leader?.name).toBeUndefined();
    expect(await cluster.finish(node('a').store.get('kept'))).toBe('a');
    for (const each of cluster.nodes) each.disk.failure = undefined;
    await cluster.advance(15_000);
    await claim('a', 'after');
  },
);

it('S7: without a leader, a node with older conditional entries than its peers serves no read', async () => {
  await start(['a', 'b', 'c']);
  await claim('a', 'kept');
  await node('a').stop();
  await cluster.advance(5_000);
  await claim('b', 'later');
  await stopInOrder();
  for (const each of cluster.nodes) each.disk.failure = new Error('no space left');
  for (const each of cluster.nodes) await each.start();
  await cluster.advance(15_000);
  await expect(cluster.finish(node('a').store.get('later'))).rejects.toMatchObject({
    code: 'CLUSTER_STORE_NOT_READY',
  });
});

it.each([1, 2])('R5: one failed disk of three does not prevent a start; sizeMin %i', async (sizeMin) => {
  await start(['a', 'b', 'c'], { sizeMin });
  await stopInOrder();
  node('a').disk.failure = new Error('no space left');
  for (const each of cluster.nodes) await each.start();
  await joined('b');
  await claim('b', 'after');
  expect(await read('c', 'after')).toBe('b');
});

describe.each(['own votes', 'an engine', 'an engine that loses its lease in the stop'])('with %s', (kind) => {
  let forget: () => void;
  const lease = (): ClusterOptions => {
    const server = new MemoryLeaseServer();
    forget = server.cutReplica();
    return kind === 'own votes' ? {} : engine(server);
  };
  const stopAll = async (): Promise<void> => {
    await stopInOrder();
    if (kind.includes('loses')) forget();
  };

  it.each([
    [2, 1, 1],
    [3, 1, 1],
    [3, 1, 2],
    [5, 1, 2],
    [5, 2, 2],
  ])('R2: a size of %i with a sizeMin of %i restarts with its last %i', async (size, sizeMin, left) => {
    await start(['a', 'b', 'c', 'd', 'e'].slice(0, size), { sizeMin, ...lease() });
    for (const each of cluster.nodes.slice(left)) await each.stop();
    await claim('a', 'kept');
    await stopAll();
    for (const each of cluster.nodes.slice(0, left)) await each.start();
    await joined('a');
    await claim('a', 'after');
    for (const each of cluster.nodes.slice(left)) await each.start();
    for (const { name } of cluster.nodes) await joined(name);
    expect([await read('b', 'kept'), await read('b', 'after')]).toEqual(['a', 'a']);
    expect(node('a').cluster.losses).toEqual([]);
  });

  it('R2, V8: one node of a size of 3 with a sizeMin of 1 continues after a recovery', async () => {
    await start(['a', 'b', 'c'], { sizeMin: 1, ...lease() });
    await claim('a', 'kept');
    await stopAll();
    await node('a').start();
    await cluster.advance(40_000);
    expect([node('a').store.ready, node('a').cluster.voters.missing]).toEqual([false, ['b', 'c']]);
    // An engine gives its lease to any node.
    expect(node('a').isLeader).toBe(kind !== 'own votes');
    await cluster.finish(node('a').cluster.recover({ ended: ['b', 'c'] }));
    await joined('a');
    expect(await read('a', 'kept')).toBe('a');
    expect(node('a').cluster.losses.map(({ cause }) => cause)).toEqual(['votersLost']);
  });

  it.each([
    ['works', undefined, 'fulfilled'],
    ['fails', new Error('no space left'), 'rejected'],
  ])('R1: the first writes after a stop need the last voter, whose disk %s', async (_, failure, status) => {
    await start(['a', 'b', 'c'], { sizeMin: 1, ...lease() });
    await stopAll();
    const writes: Promise<PromiseSettledResult<unknown>[]>[] = [];
    for (const each of cluster.nodes) await each.start();
    for (const each of cluster.nodes)
      each.cluster.events$.subscribe(({ type }) => {
        if (type !== 'storeReady') return;
        node('c').disk.failure = failure;
        if (each.name !== 'c') writes.push(Promise.allSettled([each.store.set(each.name, 1)]));
      });
    await cluster.eventually('the former voters write', () => writes.length === 2);
    expect((await cluster.finish(Promise.all(writes))).flat()).toMatchObject([{ status }, { status }]);
  });
});

it.each([1, 3])(
  'R1: one directory of three acknowledges nothing before the first list; size %i',
  async (size) => {
    await start(['a', 'b', 'c'], { size, sizeMin: 1 });
    const files = cluster.nodes.map(({ disk }) => [disk, { file: (disk as MemoryDisk).copy() }] as const);
    await cluster.close();
    for (const [disk, killed] of files) Object.assign(disk, killed);
    for (const name of ['a', 'b']) await node(name).start();
    // Without this disk, the roster cannot change.
    node('a').cluster.events$.subscribe(({ type }) => {
      if (type === 'storeReady') node('b').disk.failure = new Error('no space left');
    });
    await cluster.eventually('a has the store', () => node('a').store.ready);
    await node('b').stop();
    await cluster.advance(20_000);
    await expect(cluster.finish(node('a').store.set('alone', 1))).rejects.toMatchObject({
      code: 'CLUSTER_QUORUM_UNAVAILABLE',
    });
  },
);
