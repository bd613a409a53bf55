/**
 * `nest add @nest-cluster/core`: imports the module, enables shutdown hooks, and adds health checks and metrics if the
 * application uses Terminus and Prometheus. Writes the files for Compose or Kubernetes. Changes nothing that the application
 * already has.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, posix } from 'node:path';
import {
  findPackageManager,
  readInstalledNest,
  readSources,
  type Context,
  type Manifest,
  type Tree,
} from './application.js';
import { engineComposeFile, isEngineName, type EngineName } from './engine-compose.js';
import { engineOfClients, missingFor, replacementsFor, terminusFor } from './dependencies.js';
import {
  composeFile,
  enablesShutdownHooks,
  handlesSigterm,
  keepingLineEnds,
  withClose,
  withImport,
  withoutVersion,
  withShutdownHooks,
} from './edits.js';
import { addKubernetes } from './kubernetes/add-kubernetes.js';
import { hasDefaultVersion } from './kubernetes/http-server.js';
import { writeProbes } from './public-probes.js';

export type { Context, Tree };

export interface NestAddOptions {
  readonly strategy: 'auto' | 'gossip' | 'dns' | 'statefulset' | 'kubernetes' | EngineName;
  /** Replaces the strategy. */
  readonly engine?: EngineName;
  /** The strategies `statefulset` and `kubernetes` imply it. */
  readonly kubernetes?: boolean;
  readonly image?: string;
  readonly management?: boolean;
  readonly size: number;
  readonly sourceRoot: string;
}

type Strategy = Exclude<NestAddOptions['strategy'], 'auto'>;

type Target =
  | { readonly platform: 'compose'; readonly strategy: 'gossip' | 'dns' | EngineName }
  | { readonly platform: 'kubernetes'; readonly strategy: 'statefulset' | 'kubernetes' | EngineName };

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
    const options = { ...given, ...chooseTarget(tree, context, manifest, given) };
    const isOnKubernetes = options.platform === 'kubernetes';
    const uses = (name: string): boolean => manifest.dependencies?.[name] !== undefined;
    const added: string[] = [];
    const module = new ModuleFile(tree, `${options.sourceRoot}/app.module.ts`);
    if (!module.exists) context.logger.warn(`${module.path} does not exist: ${MANUAL}`);
    const hasIndex = options.strategy === 'postgres' || options.strategy === 'redis';
    // On Kubernetes, the manifests have all settings.
    const settings = hasIndex && !isOnKubernetes ? "{ schedules: 'indexed' }" : '';
    module.add('@nest-cluster/core', 'ClusterModule', { imports: `ClusterModule.forRoot(${settings})` });
    if (isOnKubernetes || uses('@nestjs/terminus')) {
      added.push('@nest-cluster/terminus');
      addHealth(tree, context, module, { ...options, isModule: manifest.type === 'module' });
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
    if (options.management) {
      added.push('@nest-cluster/management');
      if (!isInSources(tree, options.sourceRoot, 'ClusterManagementModule'))
        module.add('@nest-cluster/management', 'ClusterManagementModule', {
          imports: 'ClusterManagementModule.forRoot()',
        });
    }
    module.save();
    enableShutdownHooks(tree, context, options.sourceRoot);
    closeInTest(tree, options.sourceRoot);
    if (options.strategy === 'postgres' && uses('@mikro-orm/postgresql'))
      context.logger.warn(
        `Add schemaGenerator: { ignoreSchema: ['nest_cluster'] } to the options of MikroORM, or it drops the tables of the cluster`,
      );
    if (options.platform === 'compose') {
      added.push(...addCompose(tree, context, manifest, options));
      return install(tree, context, manifest, added);
    }
    added.push(options.strategy === 'statefulset' ? DISK : `@nest-cluster/${options.strategy}`);
    // A missing tarball must stop the command before it prints the next steps.
    install(tree, context, manifest, added);
    addKubernetes(tree, context, manifest, { ...options, packages: added });
  };
}

function chooseTarget(tree: Tree, context: Context, manifest: Manifest, given: NestAddOptions): Target {
  const chosen = given.engine ?? given.strategy;
  const mesh = given.kubernetes ? 'statefulset' : 'gossip';
  const strategy: Strategy = chosen === 'auto' ? (proposeEngine(tree, context, manifest) ?? mesh) : chosen;
  if (strategy === 'statefulset' || strategy === 'kubernetes') return { platform: 'kubernetes', strategy };
  if (given.kubernetes && isEngineName(strategy)) return { platform: 'kubernetes', strategy };
  if (given.kubernetes || given.image !== undefined)
    throw new Error(
      `There are no manifests for ${strategy}${isEngineName(strategy) ? ' without --kubernetes' : ''}. Pass --strategy statefulset, --strategy kubernetes, or an engine with --kubernetes`,
    );
  return { platform: 'compose', strategy };
}

/** The manual advises the server that the application already has, and PostgreSQL before others. */
function proposeEngine(
  tree: Tree,
  { logger }: Context,
  { dependencies = {} }: Manifest,
): EngineName | undefined {
  const prisma = tree.exists(PRISMA_SCHEMA) ? tree.readText(PRISMA_SCHEMA) : '';
  const [engine, client] = /provider\s*=\s*"postgres/u.test(prisma)
    ? (['postgres', PRISMA_SCHEMA] as const)
    : (engineOfClients(dependencies) ?? []);
  if (engine === undefined) return undefined;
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

  /** Undefined if the file imports no other file. */
  get usesFileExtensions(): boolean | undefined {
    if (!/from ['"]\.{1,2}\//u.test(this.text)) return undefined;
    return /from ['"]\.{1,2}\/[^'"]+\.js['"]/u.test(this.text);
  }

  save(): void {
    if (this.exists && this.text !== this.tree.readText(this.path)) this.tree.overwrite(this.path, this.text);
  }
}

function isInSources(tree: Tree, sourceRoot: string, name: string): boolean {
  return [...readSources(tree, sourceRoot).values()].some((text) => text.includes(name));
}

function addHealth(
  tree: Tree,
  { logger }: Context,
  module: ModuleFile,
  { sourceRoot, platform, isModule }: NestAddOptions & Target & { readonly isModule: boolean },
): void {
  const path = `${sourceRoot}/cluster-health.controller.ts`;
  const extension = (module.usesFileExtensions ?? isModule) ? '.js' : '';
  if (!tree.exists(path)) {
    const sources = readSources(tree, sourceRoot);
    const { controller, mayBeRefused } = writeProbes(sources, sourceRoot, extension);
    tree.create(
      path,
      platform === 'kubernetes' && hasDefaultVersion(sources) ? withoutVersion(controller) : controller,
    );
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

function closeInTest(tree: Tree, sourceRoot: string): void {
  const path = posix.join(sourceRoot, '../test/app.e2e-spec.ts');
  // The tree throws for a path outside the application.
  if (path.startsWith('../') || !tree.exists(path)) return;
  const text = tree.readText(path);
  const closing = keepingLineEnds(text, withClose);
  if (closing !== text) tree.overwrite(path, closing);
}

/** Returns the packages that the new files need. */
function addCompose(
  tree: Tree,
  { logger }: Context,
  manifest: Manifest,
  { strategy, size }: NestAddOptions & Target & { readonly platform: 'compose' },
): string[] {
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
  // A range such as `catalog:` does not tell the version.
  const nest = readInstalledNest(tree) ?? present['@nestjs/core'];
  const hasProbes = added.includes('@nest-cluster/terminus');
  const terminus = hasProbes && !('@nestjs/terminus' in dependencies) ? terminusFor(nest) : {};
  const replacements = hasProbes ? replacementsFor(present) : {};
  for (const [name, range] of Object.entries(replacements))
    context.logger.info(
      `${name} is changed to ${range}, because Jest cannot load a later version in an application of Nest 11`,
    );
  // The tree ends at the application's folder, and tarballs may lie outside it.
  const missing = { ...terminus, ...missingFor(added, present, existsSync), ...replacements };
  if (Object.keys(missing).length === 0) return;
  const all = { ...dependencies, ...missing };
  const sorted = Object.fromEntries(Object.entries(all).sort(([one], [other]) => (one < other ? -1 : 1)));
  tree.overwrite('package.json', `${JSON.stringify({ ...manifest, dependencies: sorted }, null, 2)}\n`);
  const packageManager = findPackageManager(tree);
  const options = { command: 'install', quiet: true, hideOutput: true, packageManager };
  context.addTask({ toConfiguration: () => ({ name: 'node-package', options }) });
}
