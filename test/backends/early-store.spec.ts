/** N17: a wait for the store in `onModuleInit` lets the node join early. */
import { Injectable } from '@nestjs/common';
import { Cluster, ClusterCron, ClusterModule, ClusterStore, OnStoreReady } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { checkRule, outcomeOf, replaceMethod } from '../features/store/rules.fixture.js';

/** Is called in the constructor. `onModuleInit` awaits the function that it returns. */
type Prepare = (store: ClusterStore) => () => Promise<unknown>;

let cluster: ClusterTestingModule;
let prepare: Prepare;
let log: string[];

@Injectable()
class Settings {
  private readonly load: ReturnType<Prepare>;

  constructor(
    private readonly own: Cluster,
    store: ClusterStore,
  ) {
    this.load = prepare(store);
  }

  async onModuleInit(): Promise<void> {
    const limit = await this.load();
    await new Promise<void>((resolve) => this.own.internals.runtime.after(3_000, resolve));
    log.push(`init ${String(limit)}`);
  }

  @OnStoreReady()
  hear(): void {
    log.push('ready');
  }

  @ClusterCron('* * * * * *')
  tick(): void {
    log.push('tick');
  }
}

const readWhenReady: Prepare = (store) => () => store.whenReady().then(() => store.get('limit'));
const readInTime: Prepare = (store) => () => store.get('limit', { wait: '20s' });
const doNothing: Prepare = () => () => Promise.resolve();

async function start(given: Prepare): Promise<void> {
  [prepare, log] = [given, []];
  const application = { module: class App {}, imports: [ClusterModule.forRoot()], providers: [Settings] };
  cluster = await ClusterTestingModule.start({ time: 'virtual', application, logger: false });
}

/** Resolves with how the start of the last node has ended. */
async function restartLast(given: Prepare): Promise<unknown> {
  const last = cluster.node('node-3');
  await last.stop();
  [prepare, log] = [given, []];
  return outcomeOf(last.start());
}

afterEach(() => cluster.close());

it('all nodes of a cold cluster start, and none calls a handler before its hooks have ended', async () => {
  await start(readWhenReady);
  await cluster.advance(2_000);
  expect(log[0]).toBe('init undefined');
  expect(log.filter((line) => line === 'ready')).toHaveLength(3);
  expect(log).toContain('tick');
});

describe.each<[string, Prepare]>([
  ['whenReady()', readWhenReady],
  ['a read with wait', readInTime],
  [
    'a promise from its constructor',
    (store) => {
      const ready = store.whenReady();
      return () => ready.then(() => store.get('limit'));
    },
  ],
])('a hook that awaits %s', (_, given) => {
  checkRule(
    'reads the store',
    async () => {
      await start(doNothing);
      await cluster.finish(cluster.node('node-1').store.set('limit', 7));
      expect(await restartLast(given)).toBe('done');
      expect(log.filter((line) => line !== 'tick')).toEqual(['init 7', 'ready']);
    },
    given === readInTime
      ? { 'the node does not join': replaceMethod('ClusterRuntime', 'joinFor', () => Promise.resolve()) }
      : {},
  );
});

it('a wait that times out ends the start', async () => {
  await start(doNothing);
  cluster.split(['node-1', 'node-2'], ['node-3']);
  expect(await restartLast((store) => () => store.whenReady('2s'))).toBe('CLUSTER_STORE_NOT_READY');
});

it('the node leaves if the hook fails after its wait', async () => {
  await start(doNothing);
  const error = new Error('no such table');
  expect(await restartLast((store) => () => store.whenReady().then(() => Promise.reject(error)))).toBe(error);
  await cluster.advance(500);
  expect(cluster.node('node-1').seenUp).toEqual(['node-1', 'node-2']);
});
