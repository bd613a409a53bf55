/** N15: the calls of a node that has just joined. */
import { text } from 'node:stream/consumers';
import { Injectable } from '@nestjs/common';
import {
  Cluster,
  ClusterBus,
  ClusterCrons,
  ClusterLocks,
  type ClusterMessage,
  ClusterStore,
  keyOf,
  LEADER,
  OnClusterMessage,
} from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { PeerWait } from '@nest-cluster/core/internal';
import { itOnMesh } from '../support/backend.js';
import { sourceOf } from '../support/backup-sample.js';

type Call = (replica: Replica) => unknown;
let calls: { readonly init?: Call; readonly bootstrap?: Call } = {};

@Injectable()
class Replica {
  result: unknown;
  readonly notes: unknown[] = [];

  constructor(
    readonly cluster: Cluster,
    readonly bus: ClusterBus,
    readonly store: ClusterStore,
    readonly locks: ClusterLocks,
    readonly crons: ClusterCrons,
  ) {}

  async onModuleInit() {
    if (calls.init) this.result = await this.make(calls.init);
  }

  async onApplicationBootstrap() {
    if (calls.bootstrap) this.result = await this.make(calls.bootstrap);
  }

  @OnClusterMessage('name')
  tellName() {
    return this.cluster.self.name;
  }

  @OnClusterMessage('note')
  note({ body }: ClusterMessage) {
    this.notes.push(body);
    return body;
  }

  private async make(call: Call) {
    try {
      return await call(this);
    } catch (error) {
      return (error as { code: string }).code;
    }
  }
}

let cluster: ClusterTestingModule;

beforeEach(async () => {
  calls = {};
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    module: (node) => ({ imports: [node], providers: [Replica] }),
  });
  await cluster.finish(cluster.node('node-1').store.set('limit', 500));
});
afterEach(() => cluster.close());

async function restartWith(hooks: typeof calls, whileStopped?: () => void): Promise<unknown> {
  const node = cluster.node('node-3');
  await node.stop();
  await cluster.settled();
  whileStopped?.();
  calls = hooks;
  await node.start();
  return node.get(Replica).result;
}

const askNames = async ({ bus }: Replica) => {
  const { answers, missing } = await bus.ask('name');
  return [...answers.map(({ answer }) => answer).sort(), ...missing];
};

async function checkCallsOfHook(): Promise<void> {
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  const bootstrap = (replica: Replica) =>
    Promise.all([
      askNames(replica),
      replica.bus.request('node-1', 'name'),
      replica.bus.request(LEADER, 'name').then((name) => name === cluster.leader?.name),
      Promise.all(keys.map((key) => replica.bus.request(keyOf(key), 'name'))).then((all) =>
        all.includes('node-3'),
      ),
      replica.store.get('limit'),
      replica.store.update<number>('count', (count = 0) => count + 1).then(() => 'updated'),
      replica.locks.run('lock', () => 'locked'),
      replica.crons.listSchedules(),
    ]);
  expect(await restartWith({ bootstrap })).toEqual([
    ['node-1', 'node-2', 'node-3'],
    'node-1',
    true,
    false,
    500,
    'updated',
    'locked',
    [],
  ]);
}

it('N15: each asynchronous call of a bootstrap hook has the result that it has later', checkCallsOfHook);

itOnMesh('N15: a mutant whose requests do not wait dies', async () => {
  const mutant = jest.spyOn(PeerWait.prototype, 'isDue').mockReturnValue(false);
  await expect(checkCallsOfHook().finally(() => mutant.mockRestore())).rejects.toHaveProperty(
    'matcherResult',
  );
});

it('N15: an export of a bootstrap hook waits for the store', async () => {
  const bootstrap = ({ store }: Replica) => text(store.export());
  expect(await restartWith({ bootstrap })).toContain('"limit"');
});

it('N15: an import of a bootstrap hook waits for the store, and keeps what it has', async () => {
  const { store } = cluster.node('node-1');
  await cluster.finish(store.set('seed', 1));
  const source = sourceOf(await cluster.finish(text(store.export())));
  await cluster.finish(store.delete('seed'));
  const result = await restartWith({ bootstrap: (replica) => replica.store.import(source) });
  expect(result).toMatchObject({ written: 1, kept: 1 });
});

it('N15: a request that waits has the body of the moment of its call', async () => {
  const bootstrap = ({ bus }: Replica) => {
    const body = { page: 1 };
    const byKey = bus.request(keyOf('a'), 'note', body);
    body.page = 2;
    const byName = bus.request('node-1', 'note', body);
    body.page = 3;
    const ofAll = bus.ask('note', body).then(({ answers }) => answers[0]?.answer);
    body.page = 4;
    return Promise.all([byKey, byName, ofAll]);
  };
  expect(await restartWith({ bootstrap })).toEqual([{ page: 1 }, { page: 2 }, { page: 3 }]);
});

it('N15: a request to a known node does not wait, so no later message overtakes it', async () => {
  const bootstrap = async ({ bus, notes }: Replica) => {
    const answer = bus.request('node-3', 'note', 'first');
    bus.send('node-3', 'note', 'second');
    await answer;
    return notes;
  };
  const notes = await restartWith({ bootstrap });
  await cluster.advance(500);
  expect(notes).toEqual(['first', 'second']);
});

it('N15: ask() rejects before the join', async () => {
  expect(await restartWith({ init: askNames })).toBe('CLUSTER_NOT_STARTED');
});

it('N15: size throws like has() while the node lacks the store', async () => {
  expect(await restartWith({ init: ({ store }) => store.size })).toBe('CLUSTER_STORE_NOT_READY');
});

it('N15: a test may await ask() on a new node without moving its clocks', async () => {
  await restartWith({});
  expect(await askNames(cluster.node('node-3').get(Replica))).toEqual(['node-1', 'node-2', 'node-3']);
});

itOnMesh('N15: a node that never meets its cluster rejects ask(), and answers for keys itself', async () => {
  const bootstrap = async (replica: Replica) => [
    await replica.bus.request(keyOf('a'), 'name'),
    await replica.bus.request('node-3', 'name'),
    await askNames(replica).catch((error: { code: string }) => error.code),
  ];
  const isolate = () => cluster.split(['node-1', 'node-2'], ['node-3']);
  expect(await restartWith({ bootstrap }, isolate)).toEqual([
    'node-3',
    'node-3',
    'CLUSTER_QUORUM_UNAVAILABLE',
  ]);
});

itOnMesh('N15: a later partition makes no call wait', async () => {
  cluster.split(['node-1', 'node-2'], ['node-3']);
  await cluster.advance(30_000);
  expect(await askNames(cluster.node('node-3').get(Replica))).toEqual(['node-3']);
});
