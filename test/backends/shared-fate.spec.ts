/** N16: a node ends with the failure of its application. N2: its listeners last as long as its servers. */
import { Injectable, type Provider } from '@nestjs/common';
import {
  Cluster,
  ClusterBus,
  type ClusterMessage,
  OnClusterMessage,
  OnGroupJoined,
  OnLeadershipAcquired,
  OnNodeDown,
  OnStoreWritten,
  type NodeDownEvent,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterRuntime } from '@nest-cluster/core/internal';

let cluster: ClusterTestingModule;
let heard: string[];
let extras: Provider[];

@Injectable()
class Listeners {
  constructor(private readonly own: Cluster) {}

  @OnNodeDown()
  noteDown({ node, reason }: NodeDownEvent) {
    heard.push(`${node.name} ${reason}`);
  }

  @OnLeadershipAcquired()
  lead() {
    heard.push(`${this.own.self.name} leads`);
  }

  @OnStoreWritten('revoked')
  @OnGroupJoined('room')
  @OnClusterMessage('news')
  hear(event: { type: string } | ClusterMessage) {
    if (this.own.self.name === 'node-3') heard.push('type' in event ? event.type : 'message');
  }
}

async function start(nodes = 3): Promise<void> {
  [heard, extras] = [[], []];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    nodes,
    module: (node) => ({ imports: [node], providers: [Listeners, ...extras] }),
  });
}
afterEach(() => cluster.close());

async function restartLast(hooks: object): Promise<void> {
  const last = cluster.nodes.at(-1);
  await last?.stop();
  await cluster.advance(1_000);
  heard = [];
  extras = [{ provide: 'hooks', useValue: hooks }];
  await last?.start();
}

it('N16: after a bootstrap hook has failed, the node has left', async () => {
  await start();
  let fail: (error: Error) => void = () => undefined;
  const starting = restartLast({ onApplicationBootstrap: () => new Promise((_, reject) => (fail = reject)) });
  await cluster.eventually(
    'it has joined',
    () => extras.length > 0 && cluster.node('node-1').seenUp.length === 3,
  );
  fail(new Error('no such table'));
  await expect(starting).rejects.toThrow('no such table');
  await cluster.advance(1_000);
  expect(heard.filter((each) => each.startsWith('node-3'))).toEqual(['node-3 left', 'node-3 left']);
});

async function checkFailedLoneStart(): Promise<void> {
  await start(1);
  const hooks = { onApplicationBootstrap: () => Promise.reject(new Error('no such table')) };
  await expect(restartLast(hooks)).rejects.toThrow('no such table');
  await cluster.advance(60_000);
  expect(heard).toEqual([]);
}

it('N16: the only node begins no leader work after its start has failed', checkFailedLoneStart);

it('N16: a mutant that stays after a failed start dies', async () => {
  const mutant = jest
    .spyOn(ClusterRuntime.prototype as unknown as { leaveAfterFailure(): Promise<void> }, 'leaveAfterFailure')
    .mockResolvedValue();
  await expect(checkFailedLoneStart().finally(() => mutant.mockRestore())).rejects.toHaveProperty(
    'matcherResult',
  );
});

// Nest 12 catches the errors of these hooks, but not that of an accessor. It then skips all further hooks, as Nest 11 does.
it.each(['onModuleDestroy', 'beforeApplicationShutdown', 'onApplicationShutdown'])(
  'N16: the node leaves although %s fails',
  async (hook) => {
    await start();
    const hooks = {};
    await restartLast(hooks);
    await cluster.settled();
    Object.defineProperty(hooks, hook, {
      get: () => {
        throw new Error('Bot is not running!');
      },
    });
    await expect(cluster.node('node-3').stop()).rejects.toThrow('Bot is not running!');
    await cluster.advance(1_000);
    expect(heard.filter((each) => /^node-3 (left|failed)/.test(each))).toEqual([
      'node-3 left',
      'node-3 left',
    ]);
  },
);

it('N2: listeners go on until the servers close, and requests end with their module', async () => {
  await start();
  const waiting: (() => void)[] = [];
  let waits = 2;
  const wait = () => waits-- > 0 && new Promise<void>((resolve) => waiting.push(resolve));
  await restartLast({ beforeApplicationShutdown: wait, onApplicationShutdown: wait });
  await cluster.settled();
  const [first, , last] = cluster.nodes;
  const bus = cluster.node('node-1').get(ClusterBus);
  const change = async (): Promise<string[]> => {
    await cluster.eventually('the hook waits', () => waiting.length > 0);
    heard = [];
    await cluster.finish(Promise.resolve(first?.store.set('revoked', cluster.now)));
    bus.join('room');
    bus.publish('news');
    await expect(cluster.finish(bus.request('node-3', 'news'))).rejects.toMatchObject({
      code: 'CLUSTER_NO_HANDLER',
    });
    await cluster.advance(1_000);
    waiting.pop()?.();
    return heard.filter((each) => !each.startsWith('node-')).sort();
  };
  const closing = last?.app.close();
  expect(await change()).toEqual(['groupJoined', 'message', 'storeWritten']);
  expect(await change()).toEqual([]);
  await cluster.finish(Promise.resolve(closing));
});
