import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { violations } from '../../scripts/boundaries.js';

const declared = () => new Set(['@nestjs/common', '@nestjs/core', 'rxjs']);

const broken = (path: string, text: string) =>
  violations([{ path, text }], declared).map(({ what, rule }) => `${what}: ${rule}`);

const IMPURE = 'protocol must not use a clock, random numbers or the environment';

describe('boundaries', () => {
  it.each([
    ['node', "import type { A } from '../store/a.js';", 'core/node does not stand above core/store'],
    ['node', "declare module '../store/a.js' {}", 'core/node does not stand above core/store'],
    ['node', "import '../shards/a.js';", 'core/shards needs a place'],
    ['node', "import '../index.js';", 'core/index needs a place'],
    [
      'store',
      "import type { A } from '../engine/store/a.js';",
      'core/store does not stand above core/engine',
    ],
    ['locks', "import '../mesh/registers/a.js';", 'core/locks does not stand above core/mesh'],
    ['mesh', "import '../engine/a.js';", 'core/mesh does not stand above core/engine'],
    ['engine', "import '../mesh/a.js';", 'core/engine does not stand above core/mesh'],
    ['support', "import '../codecs/a.js';", 'core/support does not stand above core/codecs'],
    ['strategies', "import '../channels/a.js';", 'core/strategies does not stand above core/channels'],
  ])('keep core in one direction: %s, %s', (folder, text, rule) => {
    expect(broken(`libs/core/src/${folder}/a.ts`, text)).toEqual([expect.stringContaining(rule)]);
  });

  it('find a circle of types', () => {
    const files = ['ab', 'bc', 'ca'].map(([from, to]) => ({
      path: `libs/core/src/store/${from}.ts`,
      text: `import type { A } from './${to}.js';`,
    }));
    expect(violations(files, declared)).toMatchObject([
      { rule: expect.stringContaining('a.ts > b.ts > c.ts > a.ts') },
    ]);
    expect(violations(files.slice(1), declared)).toEqual([]);
  });

  it.each([
    [
      'protocol is pure',
      'libs/protocol/src/random.ts',
      "import os from 'node:os';",
      'protocol depends on nothing',
    ],
    ['protocol is alone', 'libs/protocol/src/a.ts', "import 'rxjs';", 'protocol depends on nothing'],
    [
      'machines stay apart',
      'libs/protocol/src/membership/a.ts',
      "import '../store/b.js';",
      'do not import each',
    ],
    [
      'words are below machines',
      'libs/protocol/src/event.ts',
      "import './store/b.js';",
      'combine the machines',
    ],
    [
      'backend: no Node',
      'libs/core/src/backend/a.ts',
      "import 'node:net';",
      'core/backend must not use Node',
    ],
    [
      'codecs: types',
      'libs/core/src/codecs/a.ts',
      "import { x } from '@nest-cluster/protocol';",
      'only import types',
    ],
    [
      'links: no Nest',
      'libs/core/src/mesh/links/a.ts',
      "import '@nestjs/common';",
      'core/mesh/links must not import',
    ],
    [
      'channels: no rxjs',
      'libs/core/src/channels/bus/a.ts',
      "import 'rxjs';",
      'core/channels must not import',
    ],
    [
      'tracing: types',
      'libs/core/src/telemetry/a.ts',
      "import { trace } from '@opentelemetry/api';",
      'only import types',
    ],
    [
      'strategies apart',
      'libs/core/src/strategies/dns/a.ts',
      "import '../epmd/b.js';",
      'do not import each other',
    ],
    ['no stray room', 'libs/core/src/util/a.ts', '', 'core has no folder util'],
    [
      'core: no other lib',
      'libs/core/src/support/a.ts',
      "import '@nest-cluster/testing';",
      'only import @nest-cluster/protocol',
    ],
    [
      'core without the kit',
      'libs/core/src/codecs/a.spec.ts',
      "import '@nest-cluster/testing';",
      'only import @nest-cluster/protocol',
    ],
    [
      'libs without the kit',
      'libs/kubernetes/src/a.ts',
      "import '@nest-cluster/testing';",
      '@nest-cluster/core',
    ],
    ['libs apart', 'libs/management/src/a.ts', "import '@nest-cluster/terminus';", '@nest-cluster/core'],
    ['libs by core', 'libs/terminus/src/a.ts', "import '@nest-cluster/protocol';", '@nest-cluster/core'],
    ['no path inside', 'libs/terminus/src/a.ts', "import '@nest-cluster/core/dist/x.js';", 'without a path'],
    ['no path inside, in a test', 'test/hosts/a.ts', "import '@nest-cluster/core/x';", 'without a path'],
    [
      'the page takes only types',
      'libs/management/src/page/client/a.ts',
      "import { x } from '@nest-cluster/core';",
      'only types',
    ],
    [
      'declared only',
      'libs/terminus/src/a.ts',
      "import 'lodash';",
      'missing in the dependencies of libs/terminus',
    ],
    ['no way around', 'libs/terminus/src/a.ts', "import '../../core/src/index.js';", 'by package name'],
    ['no way out', 'libs/terminus/src/a.ts', "import '../../../test/x.js';", 'must not import files outside'],
    ['apps by name', 'apps/demo/src/a.ts', "import '../../../libs/core/src/index.js';", 'by package name'],
    [
      'the order of the folders of jobs',
      'libs/core/src/jobs/storing/a.ts',
      "import '../running/b.js';",
      'jobs/storing does not stand above jobs/running',
    ],
    [
      'a folder of jobs without a place',
      'libs/core/src/jobs/other/a.ts',
      "import '../timing/b.js';",
      'jobs/other needs a place',
    ],
    ['tests by name', 'test/cluster/a.spec.ts', "import '../../libs/core/src/index.js';", 'by package name'],
    [
      'apps: public names only',
      'apps/demo/src/a.ts',
      "import '@nest-cluster/core/internal';",
      'only use the public API',
    ],
    [
      'engines: public names only',
      'libs/redis/src/a.ts',
      "import '@nest-cluster/core/internal';",
      'only use the public API',
    ],
    ['bench by name', 'bench/main.mjs', "import '../libs/core/dist/index.js';", 'by package name'],
  ])('%s', (_, path, text, rule) => {
    expect(broken(path, text)).toEqual([expect.stringContaining(rule)]);
  });

  it.each([
    "export * from 'rxjs';",
    "const x = await import('rxjs');",
    "const x = require('rxjs');",
    "import x = require('rxjs');",
    "type X = import('rxjs').Observable<1>;",
    "jest.mock('rxjs');",
  ])('detects every kind of import: %s', (text) => {
    expect(broken('libs/protocol/src/a.ts', text)).toEqual(['imports rxjs: protocol depends on nothing']);
  });

  it.each([
    ['Date', 'Date.now();'],
    ['Date', 'let at: Date;'],
    ['Math.random', 'Math.random();'],
    ['Math.random', 'const { random } = Math;'],
    ['Math.random', "Math['random']();"],
    ['setTimeout', 'setTimeout(f, 1);'],
    ['setInterval', 'setInterval(f, 1);'],
    ['performance', 'performance.now();'],
    ['process', 'process.hrtime();'],
    ['globalThis', "globalThis['Date'];"],
  ])('detects %s in protocol: %s', (name, text) => {
    expect(broken('libs/protocol/src/a.ts', text)).toEqual([`uses ${name}: ${IMPURE}`]);
    expect(broken('libs/core/src/support/a.ts', text)).toEqual([]);
  });

  it.each([
    [
      'libs/protocol/src/node-machine.ts',
      "import './membership/a.js'; import './leadership/b.js'; import './store/c.js';",
    ],
    ['libs/protocol/src/index.ts', "export * from './store/replica.js';"],
    [
      'libs/protocol/src/store/a.ts',
      "import '../event.js'; import './b.js'; Math.max(1, 2); input.process();",
    ],
    ['libs/protocol/src/store/a.spec.ts', "import 'node:fs'; import 'fast-check'; Date.now();"],
    ['libs/core/src/index.ts', "export * from './module/index.js'; export * from './codecs/body.js';"],
    ['libs/core/src/module/backends.ts', "import '../mesh/a.js'; import '../engine/b.js';"],
    ['libs/core/src/codecs/a.ts', "import { ClusterError, type B } from '@nest-cluster/protocol';"],
    ['libs/core/src/mesh/links/a.ts', "import 'node:tls'; import '../../codecs/b.js';"],
    [
      'libs/core/src/strategies/dns/a.ts',
      "import '../../support/b.js'; import 'node:dns'; import '../define-strategy.js';",
    ],
    [
      'libs/core/src/locks/a.ts',
      "import '@nestjs/common'; import '../store/b.js'; import '../backend/c.js';",
    ],
    ['libs/core/src/locks/a.spec.ts', "import '@nestjs/testing'; import '../module/cluster.module.js';"],
    ['libs/kubernetes/src/lease/a.fixture.ts', "import '@nest-cluster/testing';"],
    ['libs/kubernetes/src/a.ts', "import '@nest-cluster/core/internal';"],
    ['libs/testing/src/a.ts', "import '@nest-cluster/core'; import '@nest-cluster/protocol';"],
    ['test/cluster/a.spec.ts', "import '@nest-cluster/testing'; import '../support/b.js'; import 'lodash';"],
  ])('allows %s its permitted imports', (path, text) => {
    expect(broken(path, text)).toEqual([]);
  });

  it('reports file and line', () => {
    const text = "\n\nimport 'rxjs';";
    expect(violations([{ path: 'libs/protocol/src/a.ts', text }], declared)).toEqual([
      { path: 'libs/protocol/src/a.ts', line: 3, what: 'imports rxjs', rule: 'protocol depends on nothing' },
    ]);
  });

  it('prints the violations in a folder, and fails', () => {
    const root = mkdtempSync(join(tmpdir(), 'boundaries-'));
    const check = () =>
      spawnSync(process.execPath, [join(__dirname, '../../scripts/boundaries.ts'), root], {
        encoding: 'utf8',
      });
    try {
      mkdirSync(join(root, 'bench/node_modules/x'), { recursive: true });
      writeFileSync(join(root, 'bench/node_modules/x/a.js'), "import '@nest-cluster/core/y';");
      writeFileSync(join(root, 'bench/main.mjs'), "import '@nest-cluster/core';");
      expect(check()).toMatchObject({ status: 0, stdout: '' });
      writeFileSync(join(root, 'bench/main.mjs'), "\nimport '@nest-cluster/core/x';");
      const rule = 'packages are imported by name, without a path into them';
      expect(check()).toMatchObject({
        status: 1,
        stdout: `bench/main.mjs:2 imports @nest-cluster/core/x: ${rule}\n`,
      });
    } finally {
      rmSync(root, { recursive: true });
    }
  });
});
