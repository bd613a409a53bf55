/**
 * `nest add @nest-cluster/core`: imports the module, enables shutdown hooks, and adds health checks and metrics if the
 * application uses Terminus and Prometheus. Changes nothing that the application already has.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { engineComposeFile, isEngineName, type EngineName } from './engine-compose.js';
import { engineOfClients, missingFor, replacementsFor, type Dependencies } from './dependencies.js';
import {
  composeFile,
  enablesShutdownHooks,
  handlesSigterm,
  keepingLineEnds,
  withImport,
  withShutdownHooks,
} from './edits.js';
import { writeProbes } from './public-probes.js';

export interface NestAddOptions {
  readonly strategy: 'auto' | 'gossip' | 'dns' | 'kubernetes' | EngineName;
  /** Replaces the strategy. */
  readonly engine?: EngineName;
  readonly size: number;
  readonly sourceRoot: string;
}

type Strategy = Exclude<NestAddOptions['strategy'], 'auto'>;

/** The used part of the file tree of `@angular-devkit/schematics`. */
export interface Tree {
  exists(path: string): boolean;
  readText(path: string): string;
  getDir?(path: string): { visit(visitor: (path: string) => void): void };
  create(path: string, content: string): void;
  overwrite(path: string, content: string): void;
}

export interface Context {
  readonly logger: { info(message: string): void; warn(message: string): void };
  addTask(task: { toConfiguration(): { name: string; options: object } }): unknown;
}

interface Manifest {
  readonly dependencies?: Dependencies;
  readonly devDependencies?: Dependencies;
}

type Metadata = 'imports' | 'controllers' | 'providers';
/** The editor of `@Module()` in `@nestjs/schematics`. Every application of the Nest CLI has this package. */
type MetadataManager = new (content: string) => {
  insert(metadata: Metadata, symbol: string): string | undefined;
};

const MANUAL = 'add ClusterModule.forRoot() to the imports of your module';
const PRISMA_SCHEMA = 'prisma/schema.prisma';
const DISK = '@nest-cluster/disk';

export function nestAdd(given: NestAddOptions): (tree: Tree, context: Context) => void {
  return (tree, context) => {
    const manifest = JSON.parse(tree.readText('package.json')) as Manifest;
    const chosen = given.engine ?? given.strategy;
    const options = {
      ...given,
      strategy: chosen === 'auto' ? proposeStrategy(tree, context, manifest) : chosen,
    };
    const uses = (name: string): boolean => manifest.dependencies?.[name] !== undefined;
    const added: string[] = [];
    const module = new ModuleFile(tree, `${options.sourceRoot}/app.module.ts`);
    if (!module.exists) context.logger.warn(`${module.path} does not exist: ${MANUAL}`);
    const hasIndex = options.strategy === 'postgres' || options.strategy === 'redis';
    const settings = hasIndex ? "{ schedules: 'indexed' }" : '';
    module.add('@nest-cluster/core', 'ClusterModule', { imports: `ClusterModule.forRoot(${settings})` });
    if (uses('@nestjs/terminus')) {
      added.push('@nest-cluster/terminus');
      addHealth(tree, context, module, options.sourceRoot);
    }
    if (uses('@willsoto/nestjs-prometheus')) {
      added.push('@nest-cluster/prometheus');
      // This module serves /metrics, and must be registered only once.
      if (!isInSources(tree, options.sourceRoot, 'PrometheusModule'))
        module.add('@willsoto/nestjs-prometheus', 'PrometheusModule', {
          imports: 'PrometheusModule.register()',
        });
      module.add('@nest-cluster/prometheus', 'ClusterMetricsModule', {
        imports: 'ClusterMetricsModule.forRoot()',
      });
    }
    if (options.strategy === 'kubernetes') added.push('@nest-cluster/kubernetes');
    module.save();
    enableShutdownHooks(tree, context, options.sourceRoot);
    if (options.strategy === 'postgres' && uses('@mikro-orm/postgresql'))
      context.logger.warn(
        `Add schemaGenerator: { ignoreSchema: ['nest_cluster'] } to the options of MikroORM, or it drops the tables of the cluster`,
      );
    added.push(...addDeployment(tree, context, manifest, options));
    install(tree, context, manifest, added);
  };
}

/** The manual advises the server that the application already has, and PostgreSQL before others. */
function proposeStrategy(tree: Tree, { logger }: Context, { dependencies = {} }: Manifest): Strategy {
  const prisma = tree.exists(PRISMA_SCHEMA) ? tree.readText(PRISMA_SCHEMA) : '';
  const [engine, client] = /provider\s*=\s*"postgres/u.test(prisma)
    ? (['postgres', PRISMA_SCHEMA] as const)
    : (engineOfClients(dependencies) ?? []);
  if (engine === undefined) return 'gossip';
  logger.info(`The nodes will talk only to ${engine}, because the application has ${client}`);
  return engine;
}

class ModuleFile {
  private text: string;
  readonly exists: boolean;

  constructor(
    private readonly tree: Tree,
    readonly path: string,
  ) {
    this.exists = tree.exists(path);
    this.text = this.exists ? tree.readText(path) : '';
  }

  /** Imports a name, and adds it or expressions with it to the metadata of the module. */
  add(from: string, name: string, metadata: Readonly<Partial<Record<Metadata, string>>>): void {
    if (!this.exists || this.text.includes(name)) return;
    const { MetadataManager } = createRequire(join(process.cwd(), 'package.json'))('@nestjs/schematics') as {
      MetadataManager: MetadataManager;
    };
    this.text = keepingLineEnds(this.text, (text) => {
      for (const [key, symbol] of Object.entries(metadata))
        text = new MetadataManager(text).insert(key as Metadata, symbol) ?? text;
      return withImport(text, name, from);
    });
  }

  get usesFileExtensions(): boolean {
    return /from ['"]\.{1,2}\/[^'"]+\.js['"]/u.test(this.text);
  }

  save(): void {
    if (this.exists) this.tree.overwrite(this.path, this.text);
  }
}

function isInSources(tree: Tree, sourceRoot: string, name: string): boolean {
  return [...readSources(tree, sourceRoot).values()].some((text) => text.includes(name));
}

function readSources(tree: Tree, sourceRoot: string): Map<string, string> {
  const paths: string[] = [];
  tree.getDir?.(sourceRoot).visit((path) => paths.push(path));
  return new Map(
    paths.filter((path) => /(?<!spec)\.ts$/u.test(path)).map((path) => [path, tree.readText(path)]),
  );
}

function addHealth(tree: Tree, { logger }: Context, module: ModuleFile, sourceRoot: string): void {
  const path = `${sourceRoot}/cluster-health.controller.ts`;
  const extension = module.usesFileExtensions ? '.js' : '';
  if (!tree.exists(path)) {
    const { controller, mayBeRefused } = writeProbes(readSources(tree, sourceRoot), sourceRoot, extension);
    tree.create(path, controller);
    if (mayBeRefused)
      logger.warn(
        `The application has a global guard, and probes send no credentials. Mark the routes in ${path} as public, or they may get 401`,
      );
  }
  const file = `./cluster-health.controller${extension}`;
  module.add('@nestjs/terminus', 'TerminusModule', { imports: 'TerminusModule' });
  module.add('@nest-cluster/terminus', 'ClusterHealthIndicator', { providers: 'ClusterHealthIndicator' });
  module.add(file, 'ClusterHealthController', { controllers: 'ClusterHealthController' });
}

function enableShutdownHooks(tree: Tree, context: Context, sourceRoot: string): void {
  const path = `${sourceRoot}/main.ts`;
  const main = tree.exists(path) ? tree.readText(path) : '';
  if (enablesShutdownHooks(main)) return;
  const [ownHandler] = [...readSources(tree, sourceRoot)].find(([, text]) => handlesSigterm(text)) ?? [];
  if (ownHandler !== undefined)
    return context.logger.warn(
      `${ownHandler} handles SIGTERM, so app.enableShutdownHooks() was not added: with both, the application would close twice. Make sure that your handler awaits app.close(), or else add that call`,
    );
  const text = keepingLineEnds(main, withShutdownHooks);
  if (enablesShutdownHooks(text)) return tree.overwrite(path, text);
  context.logger.warn(
    `Call app.enableShutdownHooks() where the application is created. Otherwise every restart looks like a crash`,
  );
}

/** Returns the packages that the new files need. */
function addDeployment(
  tree: Tree,
  { logger }: Context,
  manifest: Manifest,
  { strategy, size }: { readonly strategy: Strategy; readonly size: number },
): string[] {
  if (strategy === 'kubernetes') {
    logger.info('The manifests for Kubernetes are in the folder deploy of the nest-cluster repository');
    return [];
  }
  const path = 'compose.cluster.yaml';
  if (isEngineName(strategy)) {
    if (!tree.exists(path)) tree.create(path, engineComposeFile(strategy, size));
    logger.info(`Set CLUSTER_ENGINE to the URL of your server, such as ${strategy}://user:password@host`);
    return [`@nest-cluster/${strategy}`];
  }
  if (tree.exists(path)) return [];
  const hasDisk = canInstall(DISK, manifest);
  tree.create(path, composeFile(strategy, size, hasDisk));
  if (hasDisk) return [DISK];
  logger.warn(
    `the Compose file keeps the data in memory: install ${DISK}, delete ${path}, and run nest add again`,
  );
  return [];
}

function canInstall(name: string, { dependencies, devDependencies }: Manifest): boolean {
  try {
    missingFor([name], { ...devDependencies, ...dependencies }, existsSync);
    return true;
  } catch {
    return false;
  }
}

/** Adds the packages to package.json, and installs them with the application's package manager. */
function install(tree: Tree, context: Context, manifest: Manifest, added: readonly string[]): void {
  const { dependencies = {} } = manifest;
  const present = { ...manifest.devDependencies, ...dependencies };
  const replacements = added.includes('@nest-cluster/terminus') ? replacementsFor(present) : {};
  for (const [name, range] of Object.entries(replacements))
    context.logger.info(
      `${name} is changed to ${range}, because Jest cannot load a later version in an application of Nest 11`,
    );
  // The tree ends at the application's folder, and tarballs may lie outside it.
  const missing = { ...missingFor(added, present, existsSync), ...replacements };
  if (Object.keys(missing).length === 0) return;
  const all = { ...dependencies, ...missing };
  const sorted = Object.fromEntries(Object.entries(all).sort(([one], [other]) => (one < other ? -1 : 1)));
  tree.overwrite('package.json', `${JSON.stringify({ ...manifest, dependencies: sorted }, null, 2)}\n`);
  const packageManager = tree.exists('pnpm-lock.yaml') ? 'pnpm' : tree.exists('yarn.lock') ? 'yarn' : 'npm';
  const options = { command: 'install', quiet: true, hideOutput: true, packageManager };
  context.addTask({ toConfiguration: () => ({ name: 'node-package', options }) });
}
