/** What developers know from other modules of Nest holds for this one. */
import { ClusterKeyv } from '@nest-cluster/cache';
import {
  Cluster,
  ClusterBus,
  ClusterModule,
  ClusterStore,
  type ClusterOptions,
  type ClusterOptionsFactory,
} from '@nest-cluster/core';
import { RUNTIME, type Runtime } from '@nest-cluster/core/internal';
import { ClusterTestingModule, isolatedCluster } from '@nest-cluster/testing';
import { Inject, Module, type Provider } from '@nestjs/common';
import { Test } from '@nestjs/testing';
import { Keyv } from 'keyv';
import { Taxes } from '../../docs/printed/typed-receiver.js';
import { Carts } from '../../docs/printed/typed-schedules.js';
import { Mailer } from '../../docs/services.js';
import { IS_KEYV_6 } from '../../support/keyv.js';

describe('forRootAsync()', () => {
  class Settings implements ClusterOptionsFactory {
    constructor(@Inject('name') private readonly name: string) {}

    async createClusterOptions(): Promise<ClusterOptions> {
      return isolatedCluster({ name: this.name, waitForQuorum: false });
    }
  }

  @Module({
    providers: [
      { provide: 'name', useValue: 'new' },
      { provide: Settings, useValue: new Settings('existing') },
    ],
    exports: ['name', Settings],
  })
  class SettingsModule {}

  it.each([
    ['new', { useClass: Settings }],
    ['existing', { useExisting: Settings }],
  ])('takes the options from the %s instance of a class', async (name, source) => {
    const imports = [ClusterModule.forRootAsync({ imports: [SettingsModule], ...source })];
    const app = await (await Test.createTestingModule({ imports }).compile()).init();
    const { self } = app.get(Cluster);
    await app.close();
    expect(self.name).toBe(name);
  });

  it.each([{}, { useClass: SettingsModule }])('says what source %# lacks', async (source) => {
    const imports = [ClusterModule.forRootAsync(source as never)];
    await expect(Test.createTestingModule({ imports }).compile()).rejects.toThrow('createClusterOptions()');
  });
});

describe('a node', () => {
  let cluster: ClusterTestingModule;
  async function start(...providers: Provider[]): Promise<ClusterStore> {
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a'],
      options: { shutdownTimeoutMs: '5s' },
      module: (node) => ({ imports: [node], providers }),
    });
    return cluster.node('a').get(ClusterStore);
  }
  afterEach(async () => {
    jest.restoreAllMocks();
    await cluster.close();
  });

  it('calls typed receivers', async () => {
    const send = jest.fn();
    await start(Carts, Taxes, { provide: Mailer, useValue: { send } });
    const node = cluster.node('a');
    expect(await cluster.finish(node.get(ClusterBus).request('a', 'tax.add', { net: 4 }))).toBe(5);
    await cluster.finish(node.get(Carts).leave('ada', 7));
    await cluster.skip(15 * 60_000);
    await cluster.advance(2_000);
    expect(send.mock.calls).toEqual([['ada', 'Cart 7']]);
  });

  it('warns of missing shutdown hooks only after the bootstrap hooks', async () => {
    jest.spyOn(process, 'listenerCount').mockReturnValue(0);
    const warns = ({ warnings }: Cluster): boolean =>
      warnings.some(({ code }) => code === 'CLUSTER_HOOKS_OFF');
    let warnedEarly: boolean | undefined;
    const useFactory = (runtime: Runtime, own: Cluster): object => ({
      onApplicationBootstrap: async () => {
        await new Promise<void>((resolve) => runtime.after(3_000, resolve));
        warnedEarly = warns(own);
      },
    });
    await start(Taxes, { provide: 'migrations', inject: [RUNTIME, Cluster], useFactory });
    await cluster.advance(2_000);
    expect([warnedEarly, warns(cluster.node('a').cluster)]).toEqual([false, true]);
  });

  it('takes ttlMs for each kind of write', async () => {
    const store = await start();
    const ttlMs = '30s';
    await cluster.finish(store.set('lasting', 1));
    await cluster.finish(
      Promise.all([
        store.set('plain', 1, { ttlMs }),
        store.set('conditional', 1, { ttlMs, if: 'absent' }),
        store.set('new', 1, { ttlMs, keepTtl: true }),
        store.update('updated', () => 1, { ttlMs }),
        store.set('both', 1, { ttlMs, ttl: '1m' }),
        store.set('lasting', 1, { ttlMs, keepTtl: true, ack: 'local' }),
      ]),
    );
    const keys = ['plain', 'conditional', 'new', 'updated', 'both', 'lasting'];
    expect(keys.map((key) => Math.round((store.ttl(key) ?? 0) / 1_000))).toEqual([
      30,
      30,
      30,
      30,
      60,
      Infinity,
    ]);
  });

  it.each([
    [undefined, true],
    [undefined, false],
    ['', true],
    ['shop', true],
    ['shop:v2', true],
  ])(
    'iterates whole cache keys with the namespace %p and useKeyPrefix %p',
    async (namespace, useKeyPrefix) => {
      const store = new ClusterKeyv(await start());
      const keyv = new Keyv({ store, namespace, useKeyPrefix });
      const keys = ['order:9', 'plain', 'user:7:orders'];
      for (const key of keys) await cluster.finish(keyv.set(key, 1));
      const listKeys = async (nests = false): Promise<string[]> => {
        const found: string[] = [];
        for await (const [key] of keyv.iterator()) {
          found.push(String(key));
          if (nests) expect(await listKeys()).toEqual(keys);
        }
        return found.sort();
      };
      expect(await cluster.finish(Promise.all([listKeys(true), listKeys()]))).toEqual([keys, keys]);
      // Keyv 6 keeps the namespace in an adapter of its own.
      expect(store.namespace).toBe(IS_KEYV_6 ? undefined : namespace || undefined);
    },
  );
});
