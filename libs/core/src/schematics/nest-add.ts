/**
 * `nest add @nest-cluster/core`: imports the module, enables shutdown hooks, and adds health checks and metrics if the
 * application uses Terminus and Prometheus. Writes the files for Compose or Kubernetes. Changes nothing that the application
 * already has, and fails at its end if it has left a step to the user.
 */
import { existsSync } from 'node:fs';
import { posix } from 'node:path';
import { readInstalledNest, type Context, type Manifest, type Report, type Tree } from './application.js';
import { engineComposeFile, isEngineName, meshComposeFile, type EngineName } from './compose.js';
import { engineOfClients, missingFor, replacementsFor, terminusFor } from './dependencies.js';
import {
  enablesShutdownHooks,
  handlesSigterm,
  inJavaScript,
  keepingLineEnds,
  withClose,
  withoutComments,
  withoutVersion,
  withShutdownHooks,
} from './edits.js';
import { addKubernetes } from './kubernetes/add-kubernetes.js';
import { hasDefaultVersion } from './kubernetes/http-server.js';
import { nameCluster } from './names.js';
import { findPackageManager } from './package-manager.js';
import { readProject, type Project } from './project.js';
import { writeProbes } from './public-probes.js';
import { findCreator, RootModule } from './root-module.js';
import { readBuild, readStart } from './scripts.js';
import { Steps } from './steps-left.js';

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

const PRISMA_SCHEMA = 'prisma/schema.prisma';
const HEALTH_FILE = 'cluster-health.controller';
const DISK = '@nest-cluster/disk';

export function nestAdd(given: NestAddOptions): (tree: Tree, context: Context) => void {
  return (tree, context) => {
    const report = new Steps(context);
    const manifest = JSON.parse(tree.readText('package.json')) as Manifest;
    const project = readProject(tree, given.sourceRoot);
    const options = { ...given, ...chooseTarget(tree, report, manifest, given) };
    const added = addModules(tree, report, manifest, project, options);
    enableShutdownHooks(tree, report, project);
    closeInTest(tree, project.sourceRoot);
    if (options.strategy === 'postgres' && manifest.dependencies?.['@mikro-orm/postgresql'] !== undefined)
      report.logger.warn(
        `Add schemaGenerator: { ignoreSchema: ['nest_cluster'] } to the options of MikroORM, or a node that shares its database does not start`,
      );
    if (options.platform === 'compose') added.push(...addCompose(tree, report, manifest, project, options));
    else added.push(options.strategy === 'statefulset' ? DISK : `@nest-cluster/${options.strategy}`);
    // A missing tarball must stop the command before it prints the next steps.
    const tasks = install(tree, context, manifest, added);
    if (options.platform === 'kubernetes')
      addKubernetes(tree, report, manifest, project, { ...options, packages: added });
    report.failIfLeft(tasks);
  };
}

/** Returns the packages that the new code needs. */
function addModules(
  tree: Tree,
  report: Report,
  manifest: Manifest,
  project: Project,
  options: NestAddOptions & Target,
): string[] {
  const isOnKubernetes = options.platform === 'kubernetes';
  const uses = (name: string): boolean => manifest.dependencies?.[name] !== undefined;
  const module = new RootModule(tree, project);
  /** These modules must be registered only once, and any module of the application may do that. */
  const register = (from: string, name: string, call: string): void => {
    if (!isInSources(project, new RegExp(`\\b${name}\\s*\\.(?:forRoot|register)`, 'u')))
      module.add(from, 'imports', `${name}.${call}`);
  };
  const added: string[] = [];
  register('@nest-cluster/core', 'ClusterModule', 'forRoot()');
  if (isOnKubernetes || uses('@nestjs/terminus')) {
    added.push('@nest-cluster/terminus');
    const extension = (module.usesFileExtensions ?? manifest.type === 'module') ? '.js' : '';
    writeHealthController(tree, report, project, extension, isOnKubernetes);
    addHealth(module, project, extension);
  }
  if (uses('@willsoto/nestjs-prometheus')) {
    added.push('@nest-cluster/prometheus');
    register('@willsoto/nestjs-prometheus', 'PrometheusModule', 'register()');
    register('@nest-cluster/prometheus', 'ClusterMetricsModule', 'forRoot()');
  }
  if (options.management) {
    added.push('@nest-cluster/management');
    register('@nest-cluster/management', 'ClusterManagementModule', 'forRoot()');
  }
  module.reportLeft(report);
  return added;
}

function chooseTarget(tree: Tree, report: Report, manifest: Manifest, given: NestAddOptions): Target {
  const chosen = given.engine ?? given.strategy;
  const mesh = given.kubernetes ? 'statefulset' : 'gossip';
  const strategy: Strategy = chosen === 'auto' ? (proposeEngine(tree, report, manifest) ?? mesh) : chosen;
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
  { logger }: Report,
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

function isInSources({ sources }: Project, pattern: RegExp): boolean {
  return [...sources.values()].some((text) => pattern.test(withoutComments(text)));
}

function writeHealthController(
  tree: Tree,
  { logger }: Report,
  { sourceRoot, sources, language }: Project,
  extension: string,
  isOnKubernetes: boolean,
): void {
  const path = posix.join(sourceRoot, `${HEALTH_FILE}.${language}`);
  if (tree.exists(path)) return;
  const { controller, mayBeRefused, mayBeThrottled } = writeProbes(sources, sourceRoot, extension);
  const text = isOnKubernetes && hasDefaultVersion(sources) ? withoutVersion(controller) : controller;
  tree.create(path, language === 'js' ? inJavaScript(text) : text);
  if (mayBeRefused)
    logger.error(
      `The application has a global guard, and probes send no credentials. Mark the routes in ${path} as public, or they may get 401`,
    );
  if (mayBeThrottled)
    logger.error(
      `The name of a throttler is computed. Add it to @SkipThrottle() in ${path}, or the probes may get 429`,
    );
}

function addHealth(module: RootModule, project: Project, extension: string): void {
  if (isInSources(project, /(?<!class )\bClusterHealthController\b/u)) return;
  const file = posix.relative(`/${module.folder}`, `/${project.sourceRoot}/${HEALTH_FILE}${extension}`);
  module.add('@nestjs/terminus', 'imports', 'TerminusModule');
  module.add('@nest-cluster/terminus', 'providers', 'ClusterHealthIndicator');
  module.add(file.startsWith('../') ? file : `./${file}`, 'controllers', 'ClusterHealthController');
}

function enableShutdownHooks(tree: Tree, { logger }: Report, project: Project): void {
  const path = findCreator(project);
  const main = tree.exists(path) ? tree.readText(path) : '';
  if (enablesShutdownHooks(main)) return;
  const [ownHandler] = [...project.sources].find(([, text]) => handlesSigterm(text)) ?? [];
  if (ownHandler !== undefined)
    return logger.warn(
      `${ownHandler} handles SIGTERM, so app.enableShutdownHooks() was not added: with both, the application would close twice. Make sure that your handler awaits app.close(), or else add that call`,
    );
  if ([...project.sources.values()].some(enablesShutdownHooks)) return;
  const text = keepingLineEnds(main, withShutdownHooks);
  if (enablesShutdownHooks(text)) return tree.overwrite(path, text);
  logger.error(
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
  { logger }: Report,
  manifest: Manifest,
  project: Project,
  { strategy, size }: NestAddOptions & Target & { readonly platform: 'compose' },
): string[] {
  const own = project.isDefault ? undefined : project.name?.toLowerCase().replace(/[^\w-]/gu, '-');
  const path = `compose.${own ?? 'cluster'}.yaml`;
  const build = readBuild(manifest, project, findPackageManager(tree, manifest).name);
  const cluster = nameCluster(manifest, project);
  const application = { path, project: own, cluster, build, words: readStart(manifest, project).words, size };
  if (isEngineName(strategy)) {
    if (!tree.exists(path)) tree.create(path, engineComposeFile(strategy, application));
    logger.info(
      `Set CLUSTER_ENGINE to the URL of your server, such as ${strategy}://user:password@host. Your own machine can do without it. In production, also set CLUSTER_NAME=${cluster}`,
    );
    return [`@nest-cluster/${strategy}`];
  }
  if (tree.exists(path)) return [];
  const hasDisk = canInstall(DISK, manifest);
  tree.create(path, meshComposeFile(strategy, application, hasDisk));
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

/** Adds the packages to package.json, and installs them with the application's package manager. Returns the tasks for that. */
function install(tree: Tree, context: Context, manifest: Manifest, added: readonly string[]): unknown[] {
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
  if (Object.keys(missing).length === 0) return [];
  const all = { ...dependencies, ...missing };
  const sorted = Object.fromEntries(Object.entries(all).sort(([one], [other]) => (one < other ? -1 : 1)));
  tree.overwrite('package.json', `${JSON.stringify({ ...manifest, dependencies: sorted }, null, 2)}\n`);
  const packageManager = findPackageManager(tree, manifest).name;
  const options = { command: 'install', quiet: true, hideOutput: true, packageManager };
  return [context.addTask({ toConfiguration: () => ({ name: 'node-package', options }) })];
}
