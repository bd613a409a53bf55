/** The event for errors of the application's code (N14). */
import {
  ClusterBus,
  ClusterCron,
  ClusterEvents,
  ClusterLocks,
  ClusterStore,
  LeaderOnly,
  OnClusterMessage,
  OnClusterSchedule,
  OnCronFailed,
  OnHandlerFailed,
  OnStoreWritten,
  ClusterCrons,
  ClusterLeadership,
  type CronFailedEvent,
  type HandlerFailedEvent,
} from '@nest-cluster/core';
import type { Type } from '@nestjs/common';
import { throwError } from 'rxjs';
import { ClusterTestingModule } from '@nest-cluster/testing';

const error = new Error('the price is unknown');
const fail = (): Promise<never> => Promise.reject(error);

class Shop {
  readonly failures: HandlerFailedEvent[] = [];
  readonly failedCharges: string[] = [];

  @ClusterCron('@yearly', { name: 'charge/all' })
  @OnClusterSchedule('charge', { attempts: 1 })
  @OnClusterMessage('price.*')
  @OnStoreWritten('price')
  work(): Promise<never> {
    return fail();
  }

  @LeaderOnly()
  async lead(work: () => Promise<never> = fail): Promise<void> {
    await work();
  }

  @OnHandlerFailed()
  noteFailure(event: HandlerFailedEvent): void {
    this.failures.push(event);
  }

  @OnCronFailed('charge')
  noteCharge({ job }: CronFailedEvent): void {
    this.failedCharges.push(job);
  }
}

let cluster: ClusterTestingModule;
const get = <Provider>(type: Type<Provider>): Provider => cluster.node('node-1').get(type);
async function start(nodes = 1): Promise<void> {
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    seed: 1,
    nodes,
    module: (node) => ({ imports: [node], providers: [Shop] }),
  });
}
async function listFailures(): Promise<HandlerFailedEvent[]> {
  await cluster.advance(1_000);
  // Whether a caller has come is checked in the next real turn.
  await new Promise(setImmediate);
  return cluster.nodes.flatMap((node) => node.get(Shop).failures);
}
afterEach(() => cluster.close());

it.each<[string, string, string | undefined, () => unknown]>([
  ['job', 'charge/all', undefined, () => get(ClusterCrons).run('charge/all')],
  ['schedule', 'charge', 'a/7', () => get(ClusterCrons).schedule('charge', { name: 'a/7', delay: 0 })],
  ['message', 'Shop.work()', 'price.set', () => get(ClusterBus).publish('price.set')],
  ['request', 'Shop.work()', 'price.get', () => get(ClusterBus).ask('price.get')],
  ['listener', 'Shop.work()', 'storeWritten', () => get(ClusterStore).set('price', 1)],
  [
    'listener',
    'listener fail for a*',
    'a*',
    () => {
      get(ClusterStore).subscribe('a*', fail);
      return get(ClusterStore).set('ab', 1);
    },
  ],
  ['leaderWork', 'leader work', undefined, () => void get(Shop).lead()],
  [
    'observable',
    'work under a lock',
    'key',
    () => get(ClusterLocks).run('key', () => throwError(() => error)),
  ],
])('reports the error itself, once, from the source %s (%s)', async (source, handler, subject, act) => {
  await start();
  await cluster.finish(Promise.resolve(act()));
  const failures = await listFailures();
  expect(failures).toMatchObject([{ source, handler, subject }]);
  expect(failures[0]?.error).toBe(error);
  expect(get(Shop).failedCharges).toEqual(source === 'schedule' ? ['charge/a/7'] : []);
});

it('leaves out leader work whose caller gets the error, or that stops with its lease', async () => {
  await start();
  await expect((async () => [await get(Shop).lead()])()).rejects.toBe(error);
  const leadership = get(ClusterLeadership);
  void get(Shop).lead(() => {
    const { signal } = leadership;
    return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason as Error)));
  });
  leadership.stepDown();
  expect(await listFailures()).toEqual([]);
});

it('makes no event of an error on this event', async () => {
  await start();
  get(ClusterEvents).subscribe('handlerFailed', fail);
  get(ClusterBus).publish('price.set');
  expect(await listFailures()).toHaveLength(1);
});

it('ends a loop through the messages of two nodes, and reports later errors again', async () => {
  await start(2);
  const ends = cluster.nodes.map((node) =>
    node.get(ClusterEvents).subscribe('handlerFailed', () => node.get(ClusterBus).publish('price.alert')),
  );
  get(ClusterBus).publish('price.set');
  expect(await listFailures()).toHaveLength(2_000);
  expect(await listFailures()).toHaveLength(2_000);
  for (const end of ends) end();
  get(ClusterBus).publish('price.set');
  expect(await listFailures()).toHaveLength(2_002);
});
