/** The cache with class-transformer and with Keyv 6, which the checkout does not have. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CACHE_MANAGER, CacheModule, type Cache } from '@nestjs/cache-manager';
import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import type { Keyv } from 'keyv';
import { run } from '../support/packing.js';

interface Transformer {
  readonly Exclude: () => PropertyDecorator;
  readonly Expose: () => PropertyDecorator;
  readonly instanceToPlain: (value: unknown) => unknown;
}

const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-cache-'));
writeFileSync(join(workshop, 'package.json'), '{ "private": true }');
const PACKAGES = ['keyv@5', 'keyv6@npm:keyv@6', 'class-transformer@0.5'];
run(workshop, 'npm', [
  'install',
  '--no-audit',
  '--no-fund',
  '--loglevel=error',
  '--ignore-scripts',
  ...PACKAGES,
]);
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

const installed = <Module extends object>(path: string) =>
  jest.requireActual<Module>(join(workshop, 'node_modules', path));
const { Exclude, Expose, instanceToPlain } = installed<Transformer>('class-transformer');

class User {
  name = 'ada';
  since = new Date(5);
  @Exclude() password = 'hash';

  @Expose() get title(): string {
    return `Dr ${this.name}`;
  }
}

class Admin extends User {
  @Exclude() key = 'secret';

  toJSON(): unknown {
    return instanceToPlain(this);
  }
}

describe.each([
  [5, 'keyv'],
  [6, 'keyv6'],
])('Keyv %i', (_version, folder) => {
  const Own = installed<{ Keyv: typeof Keyv }>(`${folder}/dist/index.cjs`).Keyv;
  let cluster: ClusterTestingModule;
  let warnings: string[];
  const cacheOf = (name: string): Cache => cluster.node(name).get<Cache>(CACHE_MANAGER);
  const useFactory = (store: ClusterStore) => ({
    stores: [new Own({ store: new ClusterKeyv(store), namespace: 'shop' })],
  });

  async function passOn(value: unknown): Promise<unknown> {
    await cacheOf('a').set('key', value);
    await cluster.advance(1_000);
    return cacheOf('b').get('key');
  }

  beforeEach(async () => {
    warnings = [];
    cluster = await ClusterTestingModule.start({
      time: 'virtual',
      nodes: ['a', 'b'],
      logger: { log: () => undefined, error: () => undefined, warn: (line: string) => warnings.push(line) },
      module: (node) => ({
        imports: [node, CacheModule.registerAsync({ inject: [ClusterStore], useFactory })],
      }),
    });
  });
  afterEach(() => cluster.close());

  it('hides excluded fields on another node, at any depth', async () => {
    class Guest extends User {}
    const value = { users: [new User(), new Guest()], byName: { ada: new Admin() } };
    const copy = (await passOn(value)) as typeof value;
    expect(instanceToPlain(copy)).toEqual(instanceToPlain(value));
    expect(JSON.stringify(instanceToPlain(copy))).not.toMatch(/hash|secret/u);
    expect(copy.users[0]).toStrictEqual(new User());
  });

  it.each<[string, () => object]>([
    [
      'another class has the same name',
      () => {
        const declare = () => {
          class Twin {
            @Exclude() password = 'hash';
          }
          return new Twin();
        };
        return [declare(), declare()];
      },
    ],
    [
      'it overrides a member',
      () =>
        new (class Pupil extends User {
          override get title(): string {
            return this.name;
          }
        })(),
    ],
  ])('caches nothing, and deletes the earlier value, if %s', async (reason, make) => {
    await passOn('earlier');
    expect(await passOn(make())).toBeUndefined();
    expect(warnings).toContainEqual(expect.stringContaining(`cannot be restored, because ${reason}`));
  });

  it('misses an instance whose class this node lacks', async () => {
    await passOn(new User());
    const { store } = cluster.node('b');
    const [key = ''] = store.keys();
    await store.set(key, String(store.peek(key)).replace('"class":"User ', '"class":"Customer '));
    expect(await cacheOf('b').get('key')).toBeUndefined();
  });

  it('lets clear() win over a load and an earlier write of another node, and keeps other namespaces', async () => {
    const { store } = cluster.node('a');
    const other = new Own({ store: new ClusterKeyv(store), namespace: 'shops' });
    const load = async (): Promise<string> => {
      await other.set('kept', 1);
      await cacheOf('a').set('written', 'old');
      await cacheOf('b').clear();
      return 'old';
    };
    await cluster.finish(new ClusterCacheLoader(cacheOf('a'), store).wrap('loaded', load));
    await cluster.advance(1_000);
    expect(await cacheOf('b').mget(['loaded', 'written'])).toEqual([undefined, undefined]);
    const listed: unknown[] = [];
    for await (const entry of other.iterator?.(undefined) ?? []) listed.push(entry);
    expect(listed).toEqual([['kept', 1]]);
  });
});
