/** The part of `nest add` for Kubernetes: it writes the manifests and the Dockerfile, and prints the commands that remain. */
import type { Manifest, Report, Tree } from '../application.js';
import { isEngineName, type EngineName } from '../compose.js';
import { findTarballs, isFromGit, packCommand } from '../dependencies.js';
import { nameCluster, nameObjects } from '../names.js';
import { findPackageManager, type PackageManager } from '../package-manager.js';
import type { Project } from '../project.js';
import { portOf, readHttpServer, type HttpServer } from './http-server.js';
import { addImage } from './image.js';
import { renderApplication } from './manifests.js';
import { STORE_ENV, STORE_ENV_SCRIPT } from './store-env.js';
import type { Files, Workload } from './workload.js';

export interface KubernetesOptions {
  readonly strategy: 'statefulset' | 'kubernetes' | EngineName;
  readonly image?: string | undefined;
  readonly size: number;
  /** Our packages that the application needs besides core. */
  readonly packages: readonly string[];
}

const VENDOR = 'vendor';

export function addKubernetes(
  tree: Tree,
  report: Report,
  manifest: Manifest,
  project: Project,
  options: KubernetesOptions,
): void {
  const { strategy, size } = options;
  const server = readHttpServer(project);
  const workload = describeWorkload(manifest, project, server, options);
  const manager = findPackageManager(tree, manifest);
  const present = { ...manifest.devDependencies, ...manifest.dependencies };
  const tarballs = findTarballs(present);
  // A build sees neither git nor a folder outside the application.
  const mustPack = isFromGit(present) || /^(?:\.\.|\/|~|\w:)/u.test(tarballs ?? '');
  const vendor = mustPack ? VENDOR : tarballs;
  const dockerfile = addImage(tree, report, manifest, {
    project,
    manager,
    vendor,
  });

  const folder = project.isDefault ? 'k8s' : `k8s/${workload.name}`;
  const files = renderApplication(workload, folder);
  const areWritten = writeManifests(tree, report, files, folder);
  if (areWritten) checkProbes(report, files, server, project.main);
  if (areWritten && workload.setup === 'engine' && !project.isDefault)
    report.logger.info(
      `This application is a cluster of its own, ${workload.cluster}. If it already has data on the engine, or shares ` +
        `schedules or the store with another application, change CLUSTER_NAME in ${folder}/base/deployment.yaml`,
    );
  if (workload.setup !== 'engine' && (size < 3 || size > 10))
    report.logger.warn(
      `A mesh needs 3 pods to outlive the loss of one, and supports 10, but --size is ${size}; choose 3 to 10, or an engine`,
    );
  const commands = [
    ...(mustPack ? listPackCommands(manifest, project, manager, options) : []),
    ...(areWritten && dockerfile !== undefined ? [describeBuild(workload, dockerfile)] : []),
    ...(areWritten ? listDeployCommands(workload, strategy, folder) : []),
  ];
  if (commands.length > 0) report.logger.info(['These commands remain:', ...commands].join('\n'));
}

function describeWorkload(
  manifest: Manifest,
  project: Project,
  server: HttpServer,
  options: KubernetesOptions,
): Workload {
  const { strategy, size } = options;
  const name = nameObjects(project.name ?? manifest.name ?? '');
  const { image = `${name}:1` } = options;
  if (!/^[a-z\d][\w.:/@-]*\w$/u.test(image))
    throw new Error(`--image is "${image}", but must name an image, such as registry.example/${name}:1`);
  return {
    setup: isEngineName(strategy) ? 'engine' : strategy === 'kubernetes' ? 'deployment' : strategy,
    name,
    image,
    size,
    port: portOf(server),
    healthPath: `${server.prefix}/health/cluster`,
    cluster: nameCluster(manifest, project),
    variables: strategy === 'postgres' || strategy === 'redis' ? { CLUSTER_SCHEDULES: 'indexed' } : {},
    isExample: false,
  };
}

/** Writes all or none, because a mix with other manifests would be neither the user's nor ours. */
function writeManifests(tree: Tree, { logger }: Report, files: Files, folder: string): boolean {
  const entries = Object.entries(files);
  const [other] =
    entries.find(
      ([path, text]) => tree.exists(path) && tree.readText(path).replaceAll('\r\n', '\n') !== text,
    ) ?? [];
  if (other !== undefined) {
    logger.error(
      `${other} has other content, so no manifest was written. For new ones, move ${folder}/base and ${folder}/production away, and run nest add again`,
    );
    return false;
  }
  for (const [path, text] of [...entries, [STORE_ENV, STORE_ENV_SCRIPT] as const])
    if (!tree.exists(path)) tree.create(path, text);
  return true;
}

function checkProbes({ logger }: Report, files: Files, server: HttpServer, main: string): void {
  const paths = findLines(files, /path: \S*\/health\/cluster\//u);
  if (server.unclearPrefixIn !== undefined)
    logger.error(
      `The probes may lack the right global prefix, which ${server.unclearPrefixIn} sets. Edit their paths in ${paths}`,
    );
  if (server.mayNeedVersion)
    logger.error(`The probes have no version in their paths. If your routes need one, edit ${paths}`);
  if (server.isMissing)
    logger.error(
      `${main} starts no HTTP server, so the probes cannot pass. Use NestFactory.create() and app.listen(), or remove the probes at ${paths}`,
    );
  else if (server.port === undefined) {
    const ports = findLines(files, new RegExp(`(?:ort|value): '?${portOf(server)}\\b`, 'u'));
    logger.error(
      `The manifests set PORT to ${portOf(server)}. If the application listens on another port, edit ${ports}`,
    );
  }
  if (server.isOnLoopback)
    logger.error(
      `${main} listens only on loopback, which no probe reaches. Pass '0.0.0.0' to app.listen() after the port`,
    );
}

/** Names the matching lines in the form that editors open. */
function findLines(files: Files, pattern: RegExp): string {
  return Object.entries(files)
    .flatMap(([path, text]) =>
      text.split('\n').flatMap((line, at) => (pattern.test(line) ? `${path}:${at + 1}` : [])),
    )
    .join(', ');
}

function listPackCommands(
  manifest: Manifest,
  { sources }: Project,
  { name: manager }: PackageManager,
  options: KubernetesOptions,
): string[] {
  const present = { ...manifest.devDependencies, ...manifest.dependencies };
  const add = `${manager === 'npm' ? 'npm install' : `${manager} add`} ./${VENDOR}/*.tgz`;
  // An installation from git has all our packages, so only the imports tell which ones are used.
  const imported = [...sources.values()].flatMap(
    (text) => text.match(/(?<=from ['"])@nest-cluster\/[\w-]+/gu) ?? [],
  );
  const packages = ['@nest-cluster/core', ...options.packages, ...Object.keys(present), ...imported];
  return [
    `  ${packCommand(packages, VENDOR)}   # in a clone of nest-cluster, because the image installs from ${VENDOR}/`,
    `  ${isFromGit(present) ? `${manager} ${manager === 'npm' ? 'uninstall' : 'remove'} nest-cluster && ${add}` : add}`,
  ];
}

function describeBuild({ image }: Workload, dockerfile: string): string {
  const target = `-t ${image}${dockerfile === 'Dockerfile' ? '' : ` -f ${dockerfile}`} .`;
  return image.includes('/')
    ? `  docker build --push ${target}`
    : `  docker build ${target}   # then load it into your cluster, such as with: kind load docker-image ${image}`;
}

function listDeployCommands({ setup, name }: Workload, strategy: string, folder: string): string[] {
  const random = '"$(openssl rand -hex 32)"';
  const access = setup === 'engine' ? `engine=${strategy}://user:password@host` : `cluster-secret=${random}`;
  return [
    `  kubectl create secret generic ${name} --from-literal=${access} --from-literal=management-token=${random}`,
    `  kubectl apply -k ${folder}/base`,
    `  kubectl rollout status ${setup === 'statefulset' ? setup : 'deployment'}/${name}`,
    `If the application needs variables, store them before you apply: node ${STORE_ENV} ${name}-env`,
    `In production, apply ${folder}/production instead. Its patch.yaml says what that demands.`,
  ];
}
