/** Makes the applications in a temporary folder, as a user does from the example, the manual and `nest add`. */
import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Tool } from './tool.js';
import type { Release } from './trial.js';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
/** The last lines of each `app.module`. */
export const ADD_LEDGER = "\nimport { addLedger } from './ledger/ledger.js';\naddLedger(AppModule);\n";
const PACKAGES = ['disk', 'terminus', 'management', 'kubernetes', 'postgres', 'redis', 'nats', 'etcd'];

const PLAIN_MODULE = `import { Module } from '@nestjs/common';

@Module({ imports: [] })
export class AppModule {}
`;

const SHOP_MODULE = `import { Module } from '@nestjs/common';
import { TerminusModule } from '@nestjs/terminus';
import { ClusterModule } from '@nest-cluster/core';
import { ClusterHealthIndicator } from '@nest-cluster/terminus';
import { HealthController } from './health.controller.js';

@Module({
  imports: [ClusterModule.forRoot(), TerminusModule],
  controllers: [HealthController],
  providers: [ClusterHealthIndicator],
})
export class AppModule {}
`;

interface Manifest {
  readonly dependencies: Record<string, string>;
  readonly devDependencies: Record<string, string>;
}

const read = (...path: readonly string[]): string => readFileSync(join(...path), 'utf8');
const npm = new Tool('npm', [], {
  env: { ...process.env, npm_config_audit: 'false', npm_config_prefer_offline: 'true' },
});

/** The text is both TypeScript and JavaScript. */
export function writeRelease(file: string, release: Release): void {
  writeFileSync(file, `export const RELEASE = String('${release}');\n`);
}

const NEST_ADD = ['exec', '--', 'nest', 'add', '@nest-cluster/core', '--skip-install'];

export class Applications {
  constructor(readonly workshop: string) {}

  /** `apps/examples/compose`. */
  async copyExample(name = 'example'): Promise<string> {
    const [folder, vendor] = [join(this.workshop, name), join(this.workshop, 'vendor')];
    if (!existsSync(vendor))
      await new Tool(process.execPath).run(join(ROOT, 'scripts/pack.ts'), '--out', vendor, ...PACKAGES);
    const isSource = (path: string): boolean =>
      !['node_modules', 'dist', 'vendor', '.env'].includes(basename(path));
    cpSync(join(ROOT, 'apps/examples/compose'), folder, { recursive: true, filter: isSource });
    cpSync(vendor, join(folder, 'vendor'), { recursive: true });
    cpSync(join(ROOT, 'test/platforms/application'), join(folder, 'src/ledger'), { recursive: true });
    writeRelease(join(folder, 'src/ledger/release.ts'), 'first');
    appendFileSync(join(folder, 'src/app.module.ts'), ADD_LEDGER);
    // The ledger brings a handler of schedules, and the example has no disks.
    const compose = read(folder, 'compose.yaml').replace(
      /^( +)CLUSTER_SIZE: .*\n/m,
      "$&$1CLUSTER_SCHEDULES_IN_MEMORY: 'true'\n",
    );
    writeFileSync(join(folder, 'compose.yaml'), compose);
    return folder;
  }

  /** The example with what the pages on Compose and Kubernetes ask for, and with the Compose file of the manual. */
  async copyShop(): Promise<string> {
    const folder = await this.copyExample('shop');
    const page = read(ROOT, 'docs/deploy/platforms.md');
    writeFileSync(join(folder, 'compose.yaml'), /```yaml\n([^`]*)/.exec(page)?.[1] ?? '');
    const line = /`(RUN mkdir [^`]*)`/.exec(page)?.[1] ?? '';
    writeFileSync(
      join(folder, 'Dockerfile'),
      read(folder, 'Dockerfile').replace(/^USER /m, (user) => `${line}\n${user}`),
    );
    writeFileSync(join(folder, 'src/app.module.ts'), SHOP_MODULE + ADD_LEDGER);
    cpSync(join(ROOT, 'test/docs/health-example.ts'), join(folder, 'src/health.controller.ts'));
    const manifest = JSON.parse(read(folder, 'package.json')) as Manifest;
    const { dependencies } = manifest;
    const { devDependencies: ranges } = JSON.parse(read(ROOT, 'package.json')) as Manifest;
    for (const name of ['@nestjs/terminus', 'pg']) dependencies[name] = ranges[name] ?? '';
    for (const name of ['disk', 'terminus', 'postgres'])
      dependencies[`@nest-cluster/${name}`] = dependencies['@nest-cluster/core']?.replace('core', name) ?? '';
    writeFileSync(join(folder, 'package.json'), JSON.stringify(manifest));
    return folder;
  }

  /** A built application without a cluster, after `nest add`. The strategies share one installation. */
  async runNestAdd(strategy: string): Promise<string> {
    const folder = join(this.workshop, 'added');
    const here = npm.extend([], { cwd: folder });
    if (!existsSync(join(folder, 'node_modules'))) await this.installPlain('added');
    rmSync(join(folder, 'compose.cluster.yaml'), { force: true });
    writeFileSync(join(folder, 'src/app.module.ts'), PLAIN_MODULE);
    await here.run(...NEST_ADD, '--strategy', strategy);
    appendFileSync(join(folder, 'src/app.module.ts'), ADD_LEDGER);
    await here.run('run', 'build');
    return folder;
  }

  /** An application `shop` that has only the packages, the Dockerfile and the manifests that `nest add` gives it. */
  async addKubernetes(name: string, options: readonly string[]): Promise<string> {
    const folder = join(this.workshop, `added-${name}`);
    if (existsSync(join(folder, 'k8s'))) return folder;
    const here = npm.extend([], { cwd: await this.installPlain(basename(folder)) });
    for (const file of ['Dockerfile', '.dockerignore']) rmSync(join(folder, file));
    await here.run('pkg', 'set', 'name=shop');
    await here.run(...NEST_ADD, ...options);
    appendFileSync(join(folder, 'src/app.module.ts'), `${ADD_LEDGER}import './ledger/needs.js';\n`);
    return folder;
  }

  private async installPlain(name: string): Promise<string> {
    const cwd = await this.copyExample(name);
    writeFileSync(join(cwd, 'src/app.module.ts'), PLAIN_MODULE);
    await npm.extend([], { cwd }).run('install', '--save-dev', '@nestjs/cli@12', '@nestjs/schematics@12');
    return cwd;
  }

  makeFolder(name: string): string {
    const folder = join(this.workshop, name);
    mkdirSync(folder, { recursive: true });
    return folder;
  }
}
