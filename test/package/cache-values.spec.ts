/** The cache and forwarded results with class-transformer, which the checkout does not have, and with both versions of Keyv. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CACHE_MANAGER, CacheModule, type Cache } from '@nestjs/cache-manager';
import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { createCache } from 'cache-manager';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import type { Keyv } from 'keyv';
import { run } from '../support/packing.js';

interface Transformer {
  readonly Exclude: () => PropertyDecorator;
  readonly Expose: () => PropertyDecorator;
  readonly instanceToPlain: (value: unknown) => unknown;
}

const workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-cache-'));
writeFileSync(join(workshop, 'package.json'), '{ "private": true }');
const PACKAGES = ['keyv@5', 'keyv6@npm:keyv@6', 'class-transformer@0.5', 'manager7@npm:cache-manager@7'];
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

class Money {
  cents = 250;

  get euros(): number {
    return this.cents / 100;
  }
}

class Role {
  name = 'guest';
}

class Team extends Array {
  @Exclude() key = 'secret';
}

const holding = (part: unknown): User => Object.assign(new User(), { part });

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
    const value = { users: [new User()], byName: { ada: new Admin() } };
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
    ['it only inherits', () => new (class Manager extends User {})()],
    ['it holds an instance of Money', () => holding(new Money())],
    ['it holds an instance of URL', () => holding(new Map([[1, [{ link: new URL('http://localhost') }]]]))],
    ['it holds an instance of Day', () => holding(new (class Day extends Date {})())],
    [
      'it holds an instance of Money',
      () => {
        const shared = { total: new Money() };
        return [shared, holding(shared)];
      },
    ],
    ['it holds a function', () => holding(() => 1)],
    ['it holds a field that is not enumerable', () => Object.defineProperty(new User(), 'id', { value: 1 })],
    ['it extends a built-in class', () => new Team()],
  ])('caches nothing, and deletes the earlier value, if %s', async (reason, make) => {
    await passOn('earlier');
    expect(await passOn(make())).toBeUndefined();
    expect(warnings).toContainEqual(expect.stringContaining(`cannot be restored, because ${reason}`));
  });

  it('keeps built-in types and decorated instances inside of an instance', async () => {
    const value = holding([new Map([[1, new User()]]), new Set([/a/u]), Buffer.from('a'), { id: 1n }]);
    expect(await passOn(value)).toEqual(value);
  });

  it('keeps an entity whose relations have only fields', async () => {
    const value = holding([Object.assign(new Role(), { owner: new User() })]);
    const copy = await passOn(value);
    expect([copy instanceof User, copy, instanceToPlain(copy)]).toEqual([
      true,
      value,
      instanceToPlain(value),
    ]);
  });

  it('shares its values with a plain Keyv', async () => {
    const plain = new Own({ store: new ClusterKeyv(cluster.node('b').store), namespace: 'shop' });
    const value = { text: ':base64:YQ==', bytes: Buffer.from('ab'), list: [1, null] };
    await Promise.all([plain.set('theirs', value), cacheOf('a').set('ours', value)]);
    await cluster.advance(1_000);
    const keys = ['theirs', 'ours'];
    expect([await cacheOf('a').mget(keys), await plain.get(keys)]).toEqual([
      [value, value],
      [value, value],
    ]);
    expect([await plain.has('ours'), await cluster.finish(plain.has('none'))]).toEqual([true, false]);
    const listed: unknown[] = [];
    for await (const entry of plain.iterator()) listed.push(entry);
    expect(listed.sort()).toEqual([
      ['ours', value],
      ['theirs', value],
    ]);
  });

  it.each([
    [8, createCache],
    [7, installed<{ createCache: typeof createCache }>('manager7/dist/index.cjs').createCache],
  ])('lets a loaded value expire as wrap() of cache-manager %i does', async (_, create) => {
    const { store } = cluster.node('a');
    const cache = create({
      stores: [new Own({ store: new ClusterKeyv(store), namespace: 'own' })],
      ttl: 60_000,
    });
    const loader = new ClusterCacheLoader(cache, store);
    await cluster.finish(
      Promise.all([loader.wrap('default', () => 1), loader.wrap('given', () => 1, 5_000)]),
    );
    expect([...store.keys()].sort().map((key) => Math.round((store.ttl(key) ?? 0) / 5_000))).toEqual([12, 1]);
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
    for await (const entry of other.iterator()) listed.push(entry);
    expect(listed).toEqual([['kept', 1]]);
  });
});

describe('a bundle', () => {
  const ROOT = join(__dirname, '../..');
  const OPTIONAL = ['microservices', 'websockets', 'platform-express'].map((name) => `@nestjs/${name}`);
  const DECORATE = `import { Exclude, instanceToPlain } from 'class-transformer'; Exclude()(User.prototype, 'password');`;
  const program = (decorate: string): string => `
    import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
    import { ClusterKeyv } from '@nest-cluster/cache';
    import { ClusterStore, LeaderOnly } from '@nest-cluster/core';
    import { ClusterTestingModule } from '@nest-cluster/testing';
    class User { name = 'ada'; password = 'hash'; }
    class Money { cents = 250; }
    class Users { @LeaderOnly({ forward: true }) async find() { return new User(); } }
    ${decorate}
    const useFactory = (store) => ({ stores: [new ClusterKeyv(store)] });
    const root = (node) => ({
      imports: [node, CacheModule.registerAsync({ inject: [ClusterStore], useFactory })],
      providers: [Users],
    });
    ClusterTestingModule.start({ time: 'virtual', nodes: ['a', 'b'], module: root }).then(async (cluster) => {
      const values = { user: new User(), money: new Money(), plain: { at: new Date(5) } };
      const list = Object.entries(values).map(([key, value]) => ({ key, value }));
      await cluster.finish(cluster.node('a').get(CACHE_MANAGER).mset(list));
      await cluster.advance(1_000);
      const [user = 'miss', money = 'miss', { at }] = await cluster.finish(cluster.node('b').get(CACHE_MANAGER).mget(Object.keys(values)));
      const found = await cluster.finish(cluster.node('b').get(Users).find().catch(({ code }) => code));
      console.log(JSON.stringify([instanceToPlain(user), money, instanceToPlain(found), at.getTime()]));
      await cluster.close();
    });`;
  /** As webpack does. */
  const takeModules: Plugin = {
    name: 'take-modules',
    setup: ({ onResolve }) =>
      onResolve({ filter: /^class-transformer$/ }, () => ({
        path: join(workshop, 'node_modules/class-transformer/esm5/index.js'),
      })),
  };
  const HIDDEN = [{ name: 'ada' }, { cents: 250 }, { name: 'ada' }];
  const WHOLE = { name: 'ada', password: 'hash' };

  it.each<[string, string, BuildOptions, readonly unknown[]]>([
    ['with class-transformer hides excluded fields', DECORATE, {}, HIDDEN],
    ['with its ES modules hides them', DECORATE, { plugins: [takeModules] }, HIDDEN],
    [
      'that leaves class-transformer external hides them',
      DECORATE,
      { external: ['class-transformer'] },
      HIDDEN,
    ],
    [
      'of class-transformer without the cluster passes on no instance',
      DECORATE,
      { external: ['@nest*'] },
      ['miss', 'miss', 'CLUSTER_VALUE_INVALID'],
    ],
    [
      'without class-transformer passes on plain data',
      'const instanceToPlain = (value) => value;',
      { nodePaths: [], external: ['class-transformer'] },
      [WHOLE, { cents: 250 }, WHOLE],
    ],
  ])(
    '%s',
    async (_, decorate, { external = [], ...options }, expected) => {
      const folder = mkdtempSync(join(options.nodePaths ? tmpdir() : workshop, 'bundle-'));
      try {
        if (external.includes('@nest*'))
          symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
        await build({
          stdin: { contents: program(decorate), resolveDir: ROOT, loader: 'ts' },
          tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
          bundle: true,
          minify: true,
          platform: 'node',
          nodePaths: [join(workshop, 'node_modules')],
          external: [...OPTIONAL, 'class-validator', ...external],
          logLevel: 'error',
          outfile: join(folder, 'main.js'),
          ...options,
        });
        const printed = execFileSync(process.execPath, ['main'], {
          cwd: folder,
          encoding: 'utf8',
          timeout: 60_000,
        });
        expect(printed).toContain(JSON.stringify([...expected, 5]));
      } finally {
        rmSync(folder, { recursive: true });
      }
    },
    120_000,
  );
});
