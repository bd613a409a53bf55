import { Injectable } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import {
  ClusterBus,
  ClusterCron,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
  LEADER,
  registerLease,
  type ClusterTick,
} from '@nest-cluster/core';
import { MemoryLeaseServer } from '../../src/conformance/index.js';
import {
  ClusterTestingModule,
  isolatedCluster,
  VirtualTime,
  type NodesOptions,
} from '../../src/cluster/index.js';

const DAY_MS = 86_400_000;
let ticks: string[];
let cluster: ClusterTestingModule;

@Injectable()
class Nightly {
  @ClusterCron('0 3 * * *', { name: 'nightly', timeZone: 'UTC' })
  run({ scheduledAt }: ClusterTick): void {
    ticks.push(new Date(scheduledAt).toISOString());
  }
}

async function start(options: NodesOptions = {}) {
  ticks = [];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node], providers: [Nightly] }),
    ...options,
  });
}

function isolate(name: string) {
  const others = cluster.nodes.map((node) => node.name).filter((other) => other !== name);
  cluster.split([name], others);
  return others;
}

/** Uses each feature through a failover and a restart, and returns what one node saw. */
async function history(): Promise<string[]> {
  const others = isolate(cluster.leader?.name ?? '');
  const node = cluster.node(others[0] ?? '');
  const seen: string[] = [];
  node.cluster.events$.subscribe((event) => seen.push(JSON.stringify(event)));
  for (const each of cluster.nodes) each.get(ClusterBus).handle('who', () => each.name);
  node.leadership.election('mail');
  await cluster.advance(10_000);
  seen.push(String(await node.get(ClusterBus).request(LEADER, 'who')));
  await node.get(ClusterLocks).run('report', () => cluster.advance(20_000));
  await node.store.set('session', 1, { ttl: 1_000 });
  await node.store.update<number>('count', (count = 0) => count + 1);
  cluster.heal();
  await cluster.settled();
  await node.stop();
  await node.start();
  await cluster.settled();
  return [...seen, String(cluster.now)];
}

afterEach(async () => {
  jest.restoreAllMocks();
  await cluster.close();
});

describe('a cluster in virtual time', () => {
  it('runs a nightly job once, at its time', async () => {
    await start({ now: '2031-05-01T02:59:00Z' });
    await cluster.advance(59_999);
    expect(ticks).toEqual([]);
    await cluster.advance(1);
    expect(ticks).toEqual(['2031-05-01T03:00:00.000Z']);
    await cluster.advance(60_000);
    expect(ticks).toHaveLength(1);
  });

  it('skips days like a pause of all nodes', async () => {
    await start();
    const { store } = cluster.node('node-1');
    await store.set('day', 1, { ttl: DAY_MS });
    await store.set('week', 1, { ttl: 7 * DAY_MS });
    for (const days of [1, 2]) {
      await cluster.skip(DAY_MS);
      await cluster.eventually('the job has run', () => ticks.length === days);
    }
    expect(ticks).toEqual(['2030-01-01T03:00:00.000Z', '2030-01-02T03:00:00.000Z']);
    expect([...store.keys()]).toEqual(['week']);
  });

  it('gives the lock of an isolated node to another one after its time to live', async () => {
    await start();
    const held = await cluster.node('node-1').get(ClusterLocks).acquire('report', { ttlMs: 20_000 });
    const since = cluster.now;
    isolate('node-1');
    await cluster.advance(17_000);
    expect(held?.isHeld).toBe(true);
    const next = await cluster.finish(cluster.node('node-2').get(ClusterLocks).acquire('report'));
    expect([held?.isHeld, next?.isHeld]).toEqual([false, true]);
    expect(cluster.now - since).toBeGreaterThanOrEqual(20_000);
  });

  it('repeats a history for the same seed, and not for another', async () => {
    const histories = [];
    for (const seed of [7, 7, 8]) {
      await start({ seed });
      histories.push(await history());
      await cluster.close();
    }
    expect(histories[1]).toEqual(histories[0]);
    expect(histories[2]).not.toEqual(histories[0]);
  });

  it('sets no real timer, and reads no real clock', async () => {
    const spies = [
      jest.spyOn(globalThis, 'setTimeout'),
      jest.spyOn(globalThis, 'setInterval'),
      jest.spyOn(process, 'hrtime'),
      jest.spyOn(Date, 'now'),
    ];
    await start();
    await history();
    expect(spies.map((spy) => spy.mock.calls.length)).toEqual([0, 0, 0, 0]);
  });

  it('holds a lease in another system', async () => {
    const server = new MemoryLeaseServer();
    await start({ options: { leadership: registerLease('memory', () => server) } });
    const { leader } = cluster;
    await cluster.advance(60_000);
    expect(leader?.isLeader).toBe(true);
  });

  it('says what is wrong with its options and arguments', async () => {
    await expect(start({ seed: 0.5 })).rejects.toThrow('seed is 0.5');
    await expect(start({ now: 'tonight' })).rejects.toThrow('now is tonight');
    await expect(start({ time: 'real', seed: 1 })).rejects.toThrow("'real' without seed");
    await start({ time: 'real', nodes: 1 });
    await expect(cluster.advance(1)).rejects.toThrow("pass time: 'virtual'");
    await expect(new VirtualTime().advance(-1)).rejects.toThrow('the duration is -1');
  });
});

describe('VirtualTime', () => {
  it('fires timers in order, and ends overlapping calls each at its time', async () => {
    const time = new VirtualTime({ now: 0 });
    const seen: string[] = [];
    const note = (what: string) => () => void seen.push(`${what} ${time.now}`);
    time.runtime.after(20, note('first'));
    time.runtime.after(20, note('second'));
    time.runtime.after(5, note('cancelled'))();
    time.runtime.every(12, note('every'));
    await Promise.all([time.advance(30).then(note('long')), time.advance(15).then(note('short'))]);
    expect(seen).toEqual(['every 12', 'short 15', 'first 20', 'second 20', 'every 24', 'long 30']);
  });

  it('gives up on a condition, and on work that never ends', async () => {
    const time = new VirtualTime();
    await expect(time.eventually('rain', () => false)).rejects.toThrow('60000 ms of virtual time: rain');
    await expect(time.finish(new Promise(() => undefined), 10)).rejects.toThrow('has not settled');
  });
});

describe('an isolated node', () => {
  it.each(['real', 'virtual'])('leads and has the store after init(), in %s time', async (kind) => {
    const time = kind === 'virtual' ? new VirtualTime() : undefined;
    const options = isolatedCluster(time && { runtime: time.runtime });
    const app = await Test.createTestingModule({ imports: [ClusterModule.forRoot(options)] }).compile();
    await (time?.finish(app.init()) ?? app.init());
    const seen = [app.get(ClusterLeadership).isLeader(), app.get(ClusterStore).ready];
    await (time?.finish(app.close()) ?? app.close());
    expect(seen).toEqual([true, true]);
  });
});
