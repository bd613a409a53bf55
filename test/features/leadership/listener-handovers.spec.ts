/** A slow leader-only listener goes through deploys, restarts and failures (L11, L19). */
import { Injectable, type Provider, type Type } from '@nestjs/common';
import { Cron, SchedulerRegistry } from '@nestjs/schedule';
import {
  ClusterLeadership,
  LeaderOnly,
  OnHandlerFailed,
  OnStoreDeleted,
  OnStoreWritten,
  type HandlerFailedEvent,
  type StoreDeletedEvent,
  type StoreWrittenEvent,
} from '@nest-cluster/core';
import type { ClusterTestingModule, TestNode } from '@nest-cluster/testing';
import { BACKENDS, stage, VIRTUAL_TIMERS } from './leader-work.fixture.js';

let begun: string[];
let done: string[];
let failures: string[];
let callMs: number;
beforeEach(() => void ([begun, done, failures, callMs] = [[], [], [], 0]));

@Injectable()
class Search {
  constructor(private readonly leadership: ClusterLeadership) {}

  @OnStoreWritten('item:*')
  @OnStoreDeleted('item:*')
  @OnStoreWritten('note:*')
  @LeaderOnly()
  async index(event: StoreWrittenEvent | StoreDeletedEvent): Promise<void> {
    const line = `${event.key}=${event.type === 'storeWritten' ? String(event.value).slice(0, 8) : 'gone'}`;
    begun.push(line);
    if (line.includes('=stuck')) {
      const { signal } = this.leadership;
      await new Promise((_, reject) =>
        signal.addEventListener('abort', () => reject(signal.reason as Error)),
      );
    }
    if (callMs > 0) await stage.sleep(callMs);
    done.push(line);
  }

  @OnHandlerFailed()
  alert({ error }: HandlerFailedEvent): void {
    failures.push(String(error));
  }
}

const listKeys = (count: number, kind = 'item'): string[] =>
  Array.from({ length: count }, (_, at) => `${kind}:${at}`);
const write = (node: TestNode, keys: readonly string[], value: unknown, options = {}): Promise<unknown> =>
  stage.cluster.finish(Promise.all(keys.map((key) => node.store.set(key, value, options))));
const countCalls = (start: string): number => begun.filter((line) => line.startsWith(start)).length;

async function deploy(): Promise<void> {
  for (const node of [...stage.followers, stage.cluster.leader!]) {
    await stage.replace(node);
    await stage.cluster.advance(15_000);
  }
}

/** Only the last node has the listener. */
async function startWorker(backend: (typeof BACKENDS)[number], list = (): Provider[] => [Search]) {
  const names: string[] = [];
  const cluster = await stage.start(
    (name) => {
      if (!names.includes(name)) names.push(name);
      return names.indexOf(name) === 2 ? list() : [];
    },
    { backend },
  );
  const worker = cluster.nodes.find(({ name }) => name === names[2])!;
  const awaitLead = async (): Promise<void> => {
    await cluster.advance(45_000);
    expect(worker.isLeader).toBe(true);
  };
  return { cluster, worker, api: cluster.nodes.find((node) => node !== worker)!, awaitLead };
}

describe.each(BACKENDS)('L11: a deploy on the %s', (backend) => {
  it('leaves the listener with the latest change of keys that are rewritten, deleted and expired', async () => {
    const cluster = await stage.start([Search], { backend });
    const keys = listKeys(60);
    callMs = 1_000;
    await write(cluster.leader!, keys, 'new');
    await write(cluster.leader!, keys.slice(0, 20), 'paid');
    await cluster.finish(Promise.all(keys.slice(20, 40).map((key) => cluster.leader!.store.delete(key))));
    await write(cluster.leader!, keys.slice(40), 'lent', { ttl: 500 });
    await write(cluster.leader!, listKeys(5, 'note'), 'brief', { ttl: 500 });
    await deploy();
    await cluster.advance(200_000);
    expect(new Map(done.map((line) => line.split('=') as [string, string]))).toEqual(
      new Map([
        ...keys.map((key, at) => [key, at < 20 ? 'paid' : 'gone'] as const),
        ...listKeys(5, 'note').map((key) => [key, 'brief'] as const),
      ]),
    );
    expect([new Set(done).size, stage.lines]).toEqual([done.length, []]);
  });

  it('reports the number of events that a rename gives up', async () => {
    let type = Search;
    const cluster = await stage.start(() => [type], { backend });
    callMs = 1_000;
    await write(cluster.leader!, listKeys(50), 1);
    await cluster.advance(1_500);
    type = class Finder extends Search {};
    await deploy();
    const counts = stage.lines.flatMap(
      (line) => /^Search.index\(\) loses (\d+) unfinished/.exec(line)?.[1] ?? [],
    );
    expect(done.length).toBeLessThan(50);
    expect(counts.map(Number)).toContain(50 - done.length);
  });
});

describe.each(BACKENDS)('L11: a node on the %s that stops during a run which Nest awaits', (backend) => {
  it('leaves a call that ends on its signal to the next leader', async () => {
    class Payouts {
      @Cron('0 0 29 2 *', { name: 'pay', waitForCompletion: true })
      @LeaderOnly()
      pay(): Promise<void> {
        return stage.sleep(20_000);
      }
    }
    const cluster = await stage.start([VIRTUAL_TIMERS, Search, Payouts], { backend });
    const old = cluster.leader!;
    void old.get(SchedulerRegistry).getCronJob('pay').fireOnTick();
    await write(old, ['item:bad'], 'stuck');
    await cluster.advance(500);
    await old.stop();
    await cluster.advance(5_000);
    expect([countCalls('item:bad'), failures]).toEqual([2, []]);
  });
});

describe('L11: a node that stops', () => {
  async function startPair(): Promise<[ClusterTestingModule, old: TestNode, next: TestNode]> {
    const cluster = await stage.start([Search], { backend: 'engine', nodes: 2 });
    const [old, next] = [cluster.leader!, stage.followers[0]!];
    await write(old, listKeys(300), 1);
    await cluster.advance(5_000);
    await next.stop();
    [done, callMs] = [[], 500];
    return [cluster, old, next];
  }
  const deleteAll = (node: TestNode): Promise<unknown> =>
    stage.cluster.finish(Promise.all(listKeys(300).map((key) => node.store.delete(key))));

  it('waits for a successor that answers late', async () => {
    const [cluster, old, next] = await startPair();
    await deleteAll(old);
    await next.start();
    await cluster.settled();
    cluster.engine.fault = ({ part, type }) => ({
      delayMs: part === 'pubSub' && type === 'event' ? 1_100 : 1,
    });
    await old.stop();
    callMs = 0;
    await cluster.advance(30_000);
    expect([new Set(done).size, stage.lines]).toEqual([300, []]);
  });

  it.each([0, 700])(
    'leaves its last receipts to a successor whose messages are late, and whose store lags by %i ms',
    async (lagMs) => {
      const cluster = await stage.start([Search], { backend: 'engine' });
      const old = cluster.leader!;
      callMs = 60;
      cluster.engine.fault = ({ part, type }) => ({
        delayMs: type !== 'event' ? 1 : ({ pubSub: 3_000, store: lagMs }[part as string] ?? 1),
      });
      await write(old, listKeys(120), 1);
      await cluster.advance(6_000);
      await write(old, listKeys(15, 'note'), 1);
      await cluster.advance(500);
      await old.stop();
      cluster.engine.fault = () => undefined;
      await cluster.advance(30_000);
      expect([new Set(done).size, done.length]).toEqual([135, 135]);
    },
  );

  it('reports the events that no successor has taken', async () => {
    const [cluster, old, next] = await startPair();
    await deleteAll(old);
    await next.start();
    await cluster.settled();
    cluster.engine.fault = ({ part, type }) => ({
      delayMs: part === 'pubSub' && type === 'event' ? 60_000 : 1,
    });
    await old.stop();
    expect(stage.lines).toContainEqual(
      expect.stringContaining(`loses ${300 - done.length} unfinished events`),
    );
  });
});

describe.each(BACKENDS)('L11: the only node with a listener on the %s', (backend) => {
  it('gets each kind of entry that was written during its restart, and repeats none', async () => {
    const { cluster, worker, api, awaitLead } = await startWorker(backend);
    await awaitLead();
    const kinds = { plain: {}, conditional: { if: 'absent' }, ephemeral: { lifetime: 'node' } };
    const writeKinds = async (value: string): Promise<void> => {
      for (const [kind, options] of Object.entries(kinds))
        await write(api, [`item:${kind}-${value}`], value, options);
    };
    await writeKinds('before');
    await cluster.advance(100);
    callMs = 1_000;
    await write(api, listKeys(20), 1);
    await worker.stop();
    expect(done.length).toBeLessThan(15);
    await writeKinds('down');
    await write(api, ['item:0', 'other'], 2);
    callMs = 0;
    for (let restart = 0; restart < 2; restart++) {
      await stage.replace(worker);
      await awaitLead();
    }
    expect(done.toSorted()).toEqual(
      [
        ...['before', 'down'].flatMap((value) =>
          Object.keys(kinds).map((kind) => `item:${kind}-${value}=${value}`),
        ),
        ...listKeys(20).map((key) => `${key}=1`),
        'item:0=2',
      ].sort(),
    );
  });

  it('repeats none if it stops again before it has caught up', async () => {
    const { cluster, worker, api, awaitLead } = await startWorker(backend);
    await awaitLead();
    await worker.stop();
    await write(api, listKeys(5, 'note'), 'down');
    callMs = 20;
    await worker.start();
    await write(api, listKeys(1_500), 'up');
    while (done.length < 1_050) await cluster.advance(500);
    await stage.replace(worker);
    await cluster.advance(60_000);
    expect([new Set(done).size, done.length]).toEqual([1_505, 1_505]);
  });

  it.each([
    ['stops at once', false],
    ['is lost', true],
  ])('misses no entry if it is new, and %s before its first term', async (_, isLost) => {
    let providers: Provider[] = [];
    const { cluster, worker, api, awaitLead } = await startWorker(backend, () => providers);
    await worker.stop();
    await write(api, ['item:0'], 'old');
    providers = [Search];
    await worker.start();
    await cluster.finish(worker.store.whenReady());
    await write(api, ['item:1'], 'up');
    if (isLost) {
      await cluster.advance(3_000);
      cluster.split(
        cluster.nodes.filter((node) => node !== worker).map(({ name }) => name),
        [worker.name],
      );
    }
    await worker.stop();
    cluster.heal();
    await write(api, ['item:2'], 'down');
    await cluster.advance(30_000);
    expect(begun).toEqual([]);
    await worker.start();
    await awaitLead();
    expect(done).toEqual(['item:1=up', 'item:2=down']);
  });

  it('gets no old entries with a new listener', async () => {
    let providers: Provider[] = [];
    const { worker, api, awaitLead } = await startWorker(backend, () => providers);
    await write(api, listKeys(5), 1);
    providers = [Search];
    for (let restart = 0; restart < 2; restart++) {
      await stage.replace(worker);
      await awaitLead();
    }
    expect(begun).toEqual([]);
  });

  it('gets nothing that was written in maintenance mode, even while it was down', async () => {
    const { cluster, worker, api, awaitLead } = await startWorker(backend);
    await awaitLead();
    const others = cluster.nodes.filter((node) => node !== worker);
    await worker.stop();
    const env = jest.replaceProperty(process, 'env', { ...process.env, CLUSTER_HOLD_WORK: 'true' });
    await worker.start();
    for (const node of others) await stage.replace(node);
    env.restore();
    await worker.stop();
    await write(api, listKeys(5), 'restored');
    await cluster.advance(5_000);
    await worker.start();
    await awaitLead();
    await write(api, ['item:0'], 'new');
    await cluster.advance(1_000);
    expect(begun).toEqual(['item:0=new']);
  });
});

describe('L11: the position of the only worker', () => {
  @Injectable()
  class Mails {
    @LeaderOnly()
    index(): void {}
  }
  /** Another application may give its own class the same name. */
  const { Search: Namesake } = { Search: class {} as Type };
  const audit = { value: () => undefined };
  Reflect.decorate(
    [OnStoreWritten('user:*'), LeaderOnly('audits')] as MethodDecorator[],
    Namesake.prototype as object,
    'audit',
    audit,
  );
  Object.defineProperty(Namesake.prototype, 'audit', audit);

  async function restartBeside(added: Provider): Promise<void> {
    const lists = new Map<string, Provider[]>();
    const cluster = await stage.start((name) => lists.getOrInsert(name, lists.size === 0 ? [Search] : []), {
      backend: 'engine',
      nodes: 2,
    });
    const [worker, api] = [...lists.keys()].map((name) => cluster.nodes.find((node) => node.name === name)!);
    await cluster.advance(45_000);
    lists.set(api!.name, [added]);
    await stage.replace(api!);
    await worker!.stop();
    await write(api!, ['item:0'], 'down');
    lists.set(worker!.name, [Search, added]);
    await worker!.start();
    await cluster.advance(60_000);
  }

  it.each([
    ['a new method with the name of its listener', Mails],
    ['a listener of another election in a class of the same name', Namesake],
  ])('outlasts its restart if another node has %s', async (_, added) => {
    await restartBeside(added);
    expect(done).toEqual(['item:0=down']);
  });
});

it('L11: each backlog is bounded in bytes, and the leader reports what it has skipped', async () => {
  const cluster = await stage.start([Search], { backend: 'engine', nodes: 2 });
  callMs = 5_000;
  const text = 'x'.repeat(500_000);
  for (let version = 0; version < 80; version++)
    await write(cluster.leader!, ['item:0'], `${version}:${text}`);
  cluster.leader!.leadership.stepDown();
  await cluster.advance(240_000);
  expect(done.length).toBeLessThan(40);
  expect(done.at(-1)).toBe('item:0=79:xxxxx');
  expect(stage.lines).toContainEqual(
    expect.stringContaining(`loses ${80 - done.length} unfinished events, because it was too slow`),
  );
});

it('L11: a backlog sheds the large values of keys that are gone', async () => {
  const cluster = await stage.start([Search], { backend: 'engine', nodes: 1 });
  callMs = 60_000;
  for (const key of listKeys(100, 'note')) {
    await write(cluster.leader!, [key], 'x'.repeat(500_000));
    await cluster.finish(cluster.leader!.store.delete(key));
  }
  callMs = 0;
  await cluster.advance(70_000);
  expect(done.length).toBeLessThan(70);
  expect(stage.lines).toContainEqual(expect.stringContaining(`loses ${100 - done.length} unfinished events`));
});

describe.each(BACKENDS)('L19: an event on the %s', (backend) => {
  let lost: TestNode[];
  beforeEach(() => void (lost = []));

  /** To the others, a leader that never returns has ended. */
  async function loseLeader(): Promise<void> {
    const { cluster } = stage;
    const others = (): TestNode[] => cluster.nodes.filter((node) => !lost.includes(node));
    lost.push(others().find((node) => node.isLeader)!);
    cluster.split(
      others().map(({ name }) => name),
      ...lost.map(({ name }) => [name]),
    );
    await cluster.eventually('another node leads', () => others().some((node) => node.isLeader));
  }
  const findLeader = (): TestNode =>
    stage.cluster.nodes.find((node) => node.isLeader && !lost.includes(node))!;

  async function startStuck(): Promise<ClusterTestingModule> {
    const cluster = await stage.start([Search], { backend, nodes: 5 });
    await write(cluster.leader!, ['item:bad'], 'stuck');
    await write(cluster.leader!, ['item:good'], 1);
    await cluster.advance(500);
    return cluster;
  }

  it('waits after its first break while the others go on, and is given up after its second', async () => {
    const cluster = await startStuck();
    await loseLeader();
    await cluster.advance(18_000);
    expect([countCalls('item:bad'), done]).toEqual([1, ['item:good=1']]);
    await cluster.advance(4_000);
    expect(countCalls('item:bad')).toBe(2);
    await loseLeader();
    await cluster.advance(60_000);
    await write(findLeader(), ['item:bad'], 'mended');
    await cluster.advance(1_000);
    expect([countCalls('item:bad=stuck'), done.at(-1)]).toEqual([2, 'item:bad=mended']);
    expect(failures).toEqual([expect.stringContaining('1 event of item:bad is given up')]);
  });

  it('keeps its count through the restart of each node, and passes it to a later change', async () => {
    const cluster = await startStuck();
    await loseLeader();
    await write(findLeader(), ['item:bad'], 'stuck 2');
    for (const node of cluster.nodes.filter((each) => !lost.includes(each))) {
      await node.stop();
      await node.start();
      await cluster.advance(3_000);
    }
    await cluster.advance(30_000);
    await loseLeader();
    await cluster.advance(60_000);
    expect([countCalls('item:bad=stuck 2'), failures.length]).toEqual([countCalls('item:bad') - 1, 1]);
  });

  it('is not given up for stepDown(), a shutdown or an outage', async () => {
    const cluster = await startStuck();
    const disturbances = [
      async () => cluster.leader!.leadership.stepDown(),
      () => stage.replace(cluster.leader!),
      async () => {
        await loseLeader();
        lost = [];
        cluster.heal();
      },
    ];
    for (const disturb of disturbances)
      for (let round = 0; round < 3; round++) {
        const before = countCalls('item:bad');
        await disturb();
        await cluster.advance(12_000);
        expect(countCalls('item:bad')).toBeGreaterThan(before);
      }
    expect(failures).toEqual([]);
  });

  it('is not given up for the error that its neighbour in a burst has left behind', async () => {
    const endNode = (leadership: ClusterLeadership): void => {
      const { nodes } = stage.cluster;
      lost.push(nodes.find((node) => node.leadership === leadership)!);
      const others = nodes.filter((node) => !lost.includes(node)).map(({ name }) => name);
      stage.cluster.split(others, ...lost.map(({ name }) => [name]));
    };
    let isWritten = false;
    @Injectable()
    class Careless {
      constructor(private readonly leadership: ClusterLeadership) {}

      @OnStoreWritten('item:*')
      @LeaderOnly()
      async index({ key }: StoreWrittenEvent): Promise<void> {
        while (!isWritten) await stage.sleep(100);
        if (key === 'item:24') void stage.sleep(5).then(() => endNode(this.leadership));
        await stage.sleep(2);
        if (lost.some((node) => node.leadership === this.leadership)) await new Promise(() => undefined);
        done.push(key);
      }
    }
    const cluster = await stage.start([Careless], { backend, nodes: 5 });
    await write(cluster.leader!, listKeys(700), 1);
    isWritten = true;
    await cluster.advance(60_000);
    expect([lost.length, new Set(done).size]).toEqual([2, 700]);
  });

  it.each([0, 1, 2])(
    'is called again if its leaders were only cut off, and %i more lead until they return',
    async (terms) => {
      const cluster = await startStuck();
      await loseLeader();
      await cluster.advance(22_000);
      await loseLeader();
      await cluster.advance(30_000);
      for (let term = 0; term < terms; term++) {
        findLeader().leadership.stepDown();
        await cluster.advance(70_000);
      }
      cluster.heal();
      await cluster.advance(30_000);
      expect([countCalls('item:bad'), failures.length]).toEqual([3, 1]);
    },
  );
});
