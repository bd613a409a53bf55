/** The cache with class-transformer and with Keyv 6, which the checkout does not have. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CACHE_MANAGER, CacheModule, type Cache } from '@nestjs/cache-manager';
import { ClusterCacheLoader, ClusterKeyv } from '@nest-cluster/cache';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { build } from 'esbuild';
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

class Money {
  cents = 250;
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

describe('a bundle', () => {
  const ROOT = join(__dirname, '../..');
  const OPTIONAL = [
    '@nestjs/microservices',
    '@nestjs/websockets',
    '@nestjs/platform-express',
    'class-validator',
  ];
  const TRANSFORMER = JSON.stringify(join(workshop, 'node_modules/class-transformer'));
  const DECORATE = `const { Exclude, instanceToPlain } = require(${TRANSFORMER}); Exclude()(User.prototype, 'password');`;
  const program = (decorate: string): string => `
    import { CACHE_MANAGER, CacheModule } from '@nestjs/cache-manager';
    import { ClusterKeyv } from '@nest-cluster/cache';
    import { ClusterStore } from '@nest-cluster/core';
    import { ClusterTestingModule } from '@nest-cluster/testing';
    class User { name = 'ada'; password = 'hash'; }
    ${decorate}
    const useFactory = (store) => ({ stores: [new ClusterKeyv(store)] });
    const root = (node) => ({ imports: [node, CacheModule.registerAsync({ inject: [ClusterStore], useFactory })] });
    ClusterTestingModule.start({ time: 'virtual', nodes: ['a'], module: root }).then(async (cluster) => {
      const cache = cluster.node('a').get(CACHE_MANAGER);
      await cluster.finish(cache.mset([{ key: 'user', value: new User() }, { key: 'plain', value: { at: new Date(5) } }]));
      const [user = 'miss', { at }] = await cluster.finish(cache.mget(['user', 'plain']));
      console.log(JSON.stringify([instanceToPlain(user), at.getTime()]));
      await cluster.close();
    });`;

  it.each<[string, string, readonly string[], unknown]>([
    ['with class-transformer misses instances', DECORATE, [], 'miss'],
    ['of class-transformer without the cache misses instances', DECORATE, ['@nest*'], 'miss'],
    ['that leaves class-transformer external keeps them', DECORATE, ['*/class-transformer'], { name: 'ada' }],
    ['without class-transformer runs', 'const instanceToPlain = (value) => value;', [], 'miss'],
  ])(
    '%s',
    async (_, decorate, external, user) => {
      const folder = mkdtempSync(join(workshop, 'bundle-'));
      if (external.includes('@nest*')) symlinkSync(join(ROOT, 'node_modules'), join(folder, 'node_modules'));
      await build({
        stdin: { contents: program(decorate), resolveDir: ROOT },
        bundle: true,
        minify: true,
        platform: 'node',
        external: [...OPTIONAL, 'class-transformer', ...external],
        logLevel: 'error',
        outfile: join(folder, 'main.js'),
      });
      const printed = execFileSync(process.execPath, ['main'], {
        cwd: folder,
        encoding: 'utf8',
        timeout: 60_000,
      });
      expect(printed).toContain(JSON.stringify([user, 5]));
    },
    120_000,
  );
});
