/** S6: handlers that need the store while their node replays it. */
import { Injectable, type Type } from '@nestjs/common';
import { ClusterStore, OnStoreWritten, type StoreWrittenEvent } from '@nest-cluster/core';
import { ClusterTestingModule, type TestNode } from '@nest-cluster/testing';
import { defer, of } from 'rxjs';

let cluster: ClusterTestingModule;
let errors: string[];
afterEach(() => cluster.close());

/** Only the restarted node has the provider. */
async function restart(backend: 'mesh' | 'engine', provider: Type, keys: number): Promise<TestNode> {
  errors = [];
  let providers: Type[] = [];
  cluster = await ClusterTestingModule.start({
    time: 'virtual',
    backend,
    logger: { log() {}, warn() {}, error: (line: unknown) => void errors.push(String(line)) },
    module: (node) => ({ imports: [node], providers }),
  });
  const [first, , last] = cluster.nodes as [TestNode, TestNode, TestNode];
  await last.stop();
  for (let from = 0; from < keys; from += 500) {
    const batch = Array.from({ length: Math.min(500, keys - from) }, (_, index) => from + index);
    await cluster.finish(Promise.all(batch.map((key) => first.store.set(`queue:${key}`, key))));
  }
  providers = [provider];
  await last.start();
  await cluster.advance(2_000);
  return last;
}

it.each(['mesh', 'engine'] as const)(
  'S6: lets each kind of handler read the store, one call at a time, on the %s',
  async (backend) => {
    @Injectable()
    class Queues {
      readonly seen = { thrown: [], rejected: [], observed: [], plain: [] } as Record<string, string[]>;
      running = 0;
      mostRunning = 0;
      constructor(private readonly store: ClusterStore) {}

      @OnStoreWritten('queue:*')
      throws({ key }: StoreWrittenEvent): void {
        if (this.store.has(key)) this.seen['thrown']!.push(key);
      }

      @OnStoreWritten('queue:*')
      async rejects({ key }: StoreWrittenEvent): Promise<void> {
        this.mostRunning = Math.max(this.mostRunning, ++this.running);
        try {
          await this.store.get(key, { wait: false });
          this.seen['rejected']!.push(key);
        } catch (cause) {
          throw new Error('the queue is unknown', { cause });
        } finally {
          this.running--;
        }
      }

      @OnStoreWritten('queue:*')
      observes({ key }: StoreWrittenEvent): unknown {
        return defer(() => of(this.store.has(key) && this.seen['observed']!.push(key)));
      }

      @OnStoreWritten('queue:*')
      usesOnlyItsEvent({ key }: StoreWrittenEvent): void {
        this.seen['plain']!.push(`${key} ${this.store.ready}`);
      }
    }
    const { seen, mostRunning } = (await restart(backend, Queues, 3)).get(Queues);
    const keys = ['queue:0', 'queue:1', 'queue:2'];
    for (const kind of ['thrown', 'rejected', 'observed']) expect(seen[kind]!.sort()).toEqual(keys);
    expect(seen['plain']!.sort()).toEqual(keys.map((key) => `${key} true`));
    expect([mostRunning, errors]).toEqual([1, []]);
  },
);

it('S6: replays each of 5,000 keys once', async () => {
  @Injectable()
  class Queues {
    readonly seen: string[] = [];
    constructor(private readonly store: ClusterStore) {}

    @OnStoreWritten('queue:*')
    note({ key }: StoreWrittenEvent): void {
      if (this.store.has(key)) this.seen.push(key);
    }
  }
  const { seen } = (await restart('engine', Queues, 5_000)).get(Queues);
  expect([seen.length, new Set(seen).size, errors]).toEqual([5_000, 5_000, []]);
});
