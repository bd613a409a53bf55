/** The Dockerfile of an application that has none, and what a Dockerfile of its own lacks. */
import { posix } from 'node:path';
import type { Manifest, Report, Tree } from '../application.js';
import type { PackageManager } from '../package-manager.js';
import type { Project } from '../project.js';
import { readBuild, readStart, type Start } from '../scripts.js';
import { areSecretsIgnored, ignoreSecrets, REGISTRY_FILES } from './ignored-files.js';
import { onlyIf } from './workload.js';

export interface ImageNeeds {
  readonly project: Project;
  readonly manager: PackageManager;
  /** The folder of our tarballs in the application. Undefined if our packages come from a registry. */
  readonly vendor: string | undefined;
}

/** This reaches `apps/api/docker/Dockerfile`. */
const SEARCH_DEPTH = 3;
/** The tree of the schematics refuses a name with a backslash. */
const SKIPPED_FOLDER = /^(?:node_modules|\.git|\.devcontainer)$|\\/u;

/** Returns the path of the Dockerfile; undefined if there is none. */
export function addImage(
  tree: Tree,
  report: Report,
  manifest: Manifest,
  needs: ImageNeeds,
): string | undefined {
  const { logger } = report;
  const { name, version, workspace } = needs.manager;
  const path = placeDockerfile(tree, needs.project);
  if (tree.exists(path)) {
    checkDockerfile(tree.readText(path), report, needs);
    return path;
  }
  if (workspace !== undefined) {
    logger.error(
      `The application is a package of the workspace in ${workspace}, so no Dockerfile was written. Build its image from that folder, which has the lock file`,
    );
    return undefined;
  }
  const start = readStart(manifest, needs.project);
  const isShared = hasDockerfile(tree, '', SEARCH_DEPTH);
  const ownIgnoreFile = isShared && !areSecretsIgnored(tree) ? `${path}.dockerignore` : undefined;
  tree.create(path, renderDockerfile(tree, manifest, needs, start, ownIgnoreFile));
  if (!isShared || ownIgnoreFile !== undefined) ignoreSecrets(tree, report, ownIgnoreFile);
  if (name === 'pnpm' && version === undefined)
    logger.error(
      `The project does not tell its version of pnpm, and the newest may refuse it. Name yours in ${path}`,
    );
  if (start.skipped.length > 0)
    logger.error(
      `The image leaves out a part of start:prod: ${start.skipped.join(' && ')}. Run it before each deploy, or edit ${path}`,
    );
  return path;
}

/** The Dockerfile in the root of a monorepo belongs to the default application, unless it starts another one. */
function placeDockerfile(tree: Tree, { root, isDefault }: Project): string {
  const own = posix.join(root, 'Dockerfile');
  if (!isDefault || tree.exists(own)) return own;
  const [command = ''] = /^CMD .*/mu.exec(tree.exists('Dockerfile') ? tree.readText('Dockerfile') : '') ?? [];
  return command.includes(`${posix.dirname(root)}/`) && !command.includes(`${root}/`) ? own : 'Dockerfile';
}

function hasDockerfile(tree: Tree, folder: string, depth: number): boolean {
  const { subfiles = [], subdirs = [] } = tree.getDir?.(folder) ?? {};
  if (subfiles.some((name) => /dockerfile|containerfile/iu.test(name))) return true;
  const own = depth === 0 ? [] : subdirs.filter((name) => !SKIPPED_FOLDER.test(name));
  return own.some((name) => hasDockerfile(tree, `${folder}${name}/`, depth - 1));
}

function checkDockerfile(text: string, { logger }: Report, needs: ImageNeeds): void {
  const installsAt = text.search(/^RUN .*\b(?:npm (?:ci|i|install)\b(?! -g)|pnpm i|yarn)/mu);
  const copied = text.slice(0, installsAt).match(/^(?:COPY|ADD) .*/gmu) ?? [];
  const { vendor } = needs;
  const hasTarballs = (line: string): boolean => line.includes(vendor ?? '') || /\s\.\/?\s+\S/u.test(line);
  if (vendor !== undefined && installsAt >= 0 && !copied.some(hasTarballs))
    logger.error(
      `Your Dockerfile must copy the tarballs before it installs them. Add: COPY ${vendor}/ ${vendor}/`,
    );
  const major = Number([...text.matchAll(/^FROM .*\bnode:(\d+)/gmu)].at(-1)?.[1]);
  if (major < 26)
    logger.error(
      `Your Dockerfile has Node ${major}, but nest-cluster needs Node 26 or later; change its base image`,
    );
}

const NO_CLEAN_INSTALL =
  '# Installs the locked versions. A clean install may refuse a lock file that another version of npm has written.\n';

function demandBuildKit(ignoreFile: string): string {
  return `\
# ${ignoreFile} excludes itself. If it is here, the builder has not read it, and has copied the files of secrets.
RUN test ! -e ${ignoreFile} || { echo 'Build this image with BuildKit: docker buildx build'; exit 1; }
`;
}

const COMMANDS = {
  npm: { install: 'npm install', prune: 'npm prune --omit=dev' },
  pnpm: { install: 'CI=true pnpm install', prune: 'CI=true pnpm prune --prod --ignore-scripts' },
  // The versions of Yarn have no common command that removes development packages.
  yarn: { install: 'yarn install --frozen-lockfile', prune: undefined },
  bun: { install: 'bun install --frozen-lockfile', prune: undefined },
};

/** Corepack takes the Yarn that `package.json` names, or else version 1. It replaces a Yarn that the base image may have. */
function provideManager({ name, version }: PackageManager): string {
  if (name === 'yarn') return 'RUN npm install -g --force corepack\n';
  return onlyIf(
    name !== 'npm' || version !== undefined,
    `RUN npm install -g ${name}@${version ?? 'latest'}\n`,
  );
}

function renderDockerfile(
  tree: Tree,
  manifest: Manifest,
  { project, manager, vendor }: ImageNeeds,
  start: Start,
  ownIgnoreFile: string | undefined,
): string {
  const { scripts = {}, workspaces } = manifest;
  const { install, prune } = COMMANDS[manager.name];
  const build = [readBuild(manifest, project, manager.name), !start.needsDevPackages && prune].filter(
    Boolean,
  );
  // Scripts such as `prisma generate`, workspaces, and the settings of other package managers need further files.
  const needsAllFiles =
    manager.name !== 'npm' ||
    workspaces !== undefined ||
    ['preinstall', 'install', 'postinstall', 'prepare'].some((name) => name in scripts);
  const packageFiles = `COPY package*.json${onlyIf(tree.exists('.npmrc'), ' .npmrc')} ./\n`;
  const variables = start.variables.map(
    (text) => `ENV ${text.replace(/(?<==).*/u, (value) => JSON.stringify(value))}\n`,
  );
  return `\
FROM node:26-slim AS build
WORKDIR /app
${provideManager(manager)}\
${needsAllFiles ? 'COPY . .\n' : packageFiles + onlyIf(vendor !== undefined, `COPY ${vendor}/ ${vendor}/\n`)}\
${onlyIf(manager.name === 'npm', NO_CLEAN_INSTALL)}\
RUN ${install}
${onlyIf(!needsAllFiles, 'COPY . .\n')}\
${ownIgnoreFile === undefined ? '' : demandBuildKit(ownIgnoreFile)}\
${onlyIf(build.length > 0, `RUN ${build.join(' && ')}\n`)}\
# Fails if the build has not written the file of CMD.
RUN node -p "require.resolve('./${posix.normalize(start.entry)}')"
# The settings of registries may have tokens. The image gets only what is left in this stage.
RUN find . \\( ${REGISTRY_FILES.map((name) => `-name ${name}`).join(' -o ')} \\) -delete

FROM node:26-slim
ENV NODE_ENV=production
${variables.join('')}\
COPY --from=build --chown=1000:1000 /app /app
WORKDIR /app
# The user of the base image; by number, so that Kubernetes can see that it is not root.
USER 1000
# Exec form: node gets SIGTERM itself, and leaves the cluster before it ends.
CMD [${['node', ...start.words].map((word) => JSON.stringify(word)).join(', ')}]
`;
}
