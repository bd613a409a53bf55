/** All packed adapters in new applications with Nest 11 and 12, which TypeScript builds. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../support/free-port.js';
import { packInto, run } from '../../support/packing.js';
import { MAIN } from './adapters-source.js';

const ADAPTERS = ['cache', 'throttler', 'socket-io', 'graphql', 'microservices', 'locks'];
const NEST = ['common', 'core', 'platform-express', 'platform-socket.io', 'websockets', 'microservices'];
const LIBRARIES = [
  '@nestjs/throttler',
  'cache-manager',
  'graphql@16',
  'graphql-subscriptions@3',
  'socket.io@4',
  'socket.io-adapter@2',
  'socket.io-client@4',
  'rxjs',
  'reflect-metadata',
];
const INSTALL_MS = 600_000;

let workshop: string;
let tarballs: readonly string[];

beforeAll(() => {
  workshop = mkdtempSync(join(tmpdir(), 'nest-cluster-adapters-'));
  tarballs = packInto(workshop, ['protocol', 'core', ...ADAPTERS]);
}, INSTALL_MS);

afterAll(() => rmSync(workshop, { recursive: true, force: true }));

it.each([
  [11, 'commonjs', '@nestjs/cache-manager@3'],
  [12, 'module', '@nestjs/cache-manager@12'],
])(
  'work with Nest %i',
  async (major, type, cacheManager) => {
    const folder = join(workshop, `nest${major}`);
    mkdirSync(folder);
    writeFileSync(join(folder, 'package.json'), JSON.stringify({ name: 'shop', private: true, type }));
    writeFileSync(join(folder, 'main.ts'), MAIN);
    const compilerOptions = {
      module: 'nodenext',
      target: 'es2022',
      outDir: 'dist',
      strict: true,
      types: ['node'],
      experimentalDecorators: true,
      emitDecoratorMetadata: true,
      skipLibCheck: true,
    };
    writeFileSync(join(folder, 'tsconfig.json'), JSON.stringify({ compilerOptions, include: ['*.ts'] }));
    const nest = NEST.map((name) => `@nestjs/${name}@${major}`);
    const tools = ['typescript@5', '@types/node@26'];
    const quiet = ['--no-audit', '--no-fund', '--loglevel=error'];
    run(folder, 'npm', ['install', ...quiet, ...nest, cacheManager, ...LIBRARIES, ...tools, ...tarballs]);
    run(folder, 'npx', ['tsc']);
    const env = { PATH: process.env['PATH'] ?? '', GOSSIP_PORT: String(await freePort()) };
    const output = execFileSync(process.execPath, ['dist/main.js'], { cwd: folder, env, encoding: 'utf8' });
    expect(JSON.parse(/^result (.*)$/mu.exec(output)?.[1] ?? 'null')).toEqual({
      answers: ['page 1', 'page 1', '429'],
      keys: ['cache', 'throttler'],
      news: ['of a gateway', 'of GraphQL'],
      acquired: [true, false],
      doubled: 42,
    });
  },
  INSTALL_MS,
);
