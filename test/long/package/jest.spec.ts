/** The joined CommonJS copy of the packed core, under the plain Jest of a Nest 11 application. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '../../support/free-port.js';
import { packInto, run } from '../../support/packing.js';

const NEST = ['@nestjs/common@11', '@nestjs/core@11', 'reflect-metadata', 'rxjs'];
const FILES = {
  'loading.test.js': `
    const core = require('@nest-cluster/core');
    it('loads two entry points, a few shared files, and the two that are written as CommonJS', () => {
      const files = Object.keys(require.cache).filter((file) => file.includes('@nest-cluster'));
      const names = files.map((file) => require('node:path').basename(file).replace(/^shared-.*/, 'shared')).sort();
      expect([...new Set(names)]).toEqual(['bundled-storages.cjs', 'index.js', 'shared', 'worker-location.cjs']);
      // The three entry points of core can share code in four ways, and the helpers of the bundler take one file.
      expect(files.length).toBeLessThanOrEqual(9);
    });
    it('shares the classes of its entry points, and keeps their names', () => {
      const entries = [core, require('@nest-cluster/core/internal'), require('@nest-cluster/core/engine')];
      const all = [...entries, require('@nest-cluster/protocol')].flatMap(Object.entries);
      const functions = all.filter(([, value]) => typeof value === 'function');
      const byName = new Map(functions);
      expect(functions.length).toBeGreaterThan(byName.size);
      expect(functions.filter(([name, value]) => byName.get(name) !== value)).toEqual([]);
      expect(functions.filter(([name, value]) => value.name.startsWith('_') || /\\d$/.test(value.name) && value.name !== name)).toEqual([]);
    });
    it('lets jest.spyOn() replace a method and an exported function', () => {
      jest.spyOn(core.ClusterStore.prototype, 'get').mockReturnValue(7);
      expect(core.ClusterStore.prototype.get('stock')).toBe(7);
      jest.spyOn(core, 'gossip').mockReturnValue('spied');
      expect(core.gossip()).toBe('spied');
      jest.spyOn(core, 'keyOf').mockReturnValue('spied');
      expect(core.keyOf('basket')).toBe('spied');
    });`,
  'automatic-mock.test.js': `
    jest.mock('@nest-cluster/core');
    it('is mocked automatically', () => {
      const { ClusterStore, gossip } = require('@nest-cluster/core');
      expect([gossip, new ClusterStore().get].map(jest.isMockFunction)).toEqual([true, true]);
    });`,
  'partial-mock.test.js': `
    jest.mock('@nest-cluster/core', () => ({ ...jest.requireActual('@nest-cluster/core'), gossip: () => 'mocked' }));
    it('is mocked in part', () => {
      const { ClusterModule, gossip } = require('@nest-cluster/core');
      expect([gossip(), ClusterModule.forRoot().global]).toEqual(['mocked', true]);
    });`,
  'library.cjs': `module.exports = require('@nest-cluster/core');`,
  'importer.mjs': `import { ClusterStore, gossip } from './library.cjs';`,
  'worker.test.js': `
    require('reflect-metadata');
    const threads = require('node:worker_threads');
    const { NestFactory } = require('@nestjs/core');
    const { ClusterModule, ClusterStore } = require('@nest-cluster/core');
    it('finds its worker', async () => {
      const { Worker } = threads;
      const started = jest.spyOn(threads, 'Worker').mockImplementation((...args) => new Worker(...args));
      const options = { size: 1, thread: 'worker', bind: '127.0.0.1', port: Number(process.env.PORT), secret: 'the secret of this test only' };
      const imports = [ClusterModule.forRoot({ name: 'none', discover: async () => [] }, options)];
      const app = await NestFactory.createApplicationContext({ module: class App {}, imports }, { logger: false, abortOnError: false });
      try {
        await app.get(ClusterStore).whenReady();
        expect(await app.get(ClusterStore).update('runs', () => 1)).toBe(1);
        expect(started.mock.calls.map(([file]) => file)).toEqual([require.resolve('@nest-cluster/core/worker')]);
      } finally {
        await app.close();
      }
    }, 60_000);`,
};

let workshop: string;
beforeAll(() => (workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-jest-'))));
afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it.each([29, 30])(
  'loads, is mocked and starts its worker under Jest %i',
  async (version) => {
    const folder = mkdtempSync(join(workshop, 'application-'));
    writeFileSync(join(folder, 'package.json'), '{ "private": true, "jest": { "transform": {} } }');
    for (const [name, text] of Object.entries(FILES)) writeFileSync(join(folder, name), text);
    const packages = [...packInto(workshop, ['protocol', 'core']), ...NEST, `jest@${version}`];
    run(folder, 'npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', ...packages]);
    const env = { PORT: String(await freePorts(2, '127.0.0.1')) };
    expect(() => run(folder, 'node_modules/.bin/jest', ['--runInBand'], env)).not.toThrow();
    // An ES module finds our names through a CommonJS library, also where Node takes the CommonJS copy.
    expect(() => run(folder, 'node', ['--no-experimental-require-module', 'importer.mjs'])).not.toThrow();
  },
  600_000,
);
