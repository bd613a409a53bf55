/** The Dockerfile of an application that has none, and what a Dockerfile of its own lacks. */
import { findPackageManager, findProject, type Context, type Manifest, type Tree } from '../application.js';
import { ignoreSecrets, OWN_IGNORE_FILE, REGISTRY_FILES } from './ignored-files.js';
import { onlyIf } from './workload.js';

export interface ImageNeeds {
  readonly sourceRoot: string;
  /** The folder of our tarballs in the application. Undefined if our packages come from a registry. */
  readonly vendor: string | undefined;
  readonly hasDisk: boolean;
}

/** This reaches `apps/api/docker/Dockerfile`. */
const SEARCH_DEPTH = 3;
/** The tree of the schematics refuses a name with a backslash. */
const SKIPPED_FOLDER = /^(?:node_modules|\.git|\.devcontainer)$|\\/u;

export function addImage(tree: Tree, context: Context, manifest: Manifest, needs: ImageNeeds): void {
  if (tree.exists('Dockerfile'))
    return checkDockerfile(tree.readText('Dockerfile'), context, manifest, needs);
  const isShared = hasDockerfile(tree, '', SEARCH_DEPTH);
  tree.create('Dockerfile', renderDockerfile(tree, manifest, needs, isShared));
  ignoreSecrets(tree, context, isShared);
}

function hasDockerfile(tree: Tree, folder: string, depth: number): boolean {
  const { subfiles = [], subdirs = [] } = tree.getDir?.(folder) ?? {};
  if (subfiles.some((name) => /dockerfile|containerfile/iu.test(name))) return true;
  const own = depth === 0 ? [] : subdirs.filter((name) => !SKIPPED_FOLDER.test(name));
  return own.some((name) => hasDockerfile(tree, `${folder}${name}/`, depth - 1));
}

function checkDockerfile(text: string, { logger }: Context, manifest: Manifest, needs: ImageNeeds): void {
  const installsAt = text.search(/^RUN .*\b(?:npm (?:ci|i|install)\b(?! -g)|pnpm i|yarn)/mu);
  const copied = text.slice(0, installsAt).match(/^(?:COPY|ADD) .*/gmu) ?? [];
  const { vendor } = needs;
  const hasTarballs = (line: string): boolean => line.includes(vendor ?? '') || /\s\.\/?\s+\S/u.test(line);
  if (vendor !== undefined && installsAt >= 0 && !copied.some(hasTarballs))
    logger.warn(`Your Dockerfile must copy the tarballs before it installs them: COPY ${vendor}/ ${vendor}/`);
  const major = Number([...text.matchAll(/^FROM .*\bnode:(\d+)/gmu)].at(-1)?.[1]);
  if (needs.hasDisk && major < 22 && manifest.dependencies?.['better-sqlite3'] === undefined)
    logger.warn(`Your Dockerfile has Node ${major}, but a disk needs Node 22.13 or later, or better-sqlite3`);
}

const NO_CLEAN_INSTALL =
  '# Installs the locked versions. A clean install may refuse a lock file that another version of npm has written.\n';

const NEEDS_BUILDKIT = `\
# ${OWN_IGNORE_FILE} excludes itself. If it is here, the builder has not read it, and has copied the files of secrets.
RUN test ! -e ${OWN_IGNORE_FILE} || { echo 'Build this image with BuildKit: docker buildx build'; exit 1; }
`;

const COMMANDS = {
  npm: { install: 'npm install', prune: ' && npm prune --omit=dev' },
  pnpm: {
    install: 'corepack enable && CI=true pnpm install',
    prune: ' && CI=true pnpm prune --prod --ignore-scripts',
  },
  // The versions of Yarn have no common command that removes development packages.
  yarn: { install: 'corepack enable && yarn install --frozen-lockfile', prune: '' },
};

function renderDockerfile(
  tree: Tree,
  manifest: Manifest,
  { sourceRoot, vendor }: ImageNeeds,
  isShared: boolean,
): string {
  const { scripts = {}, workspaces } = manifest;
  const manager = findPackageManager(tree);
  const { install, prune } = COMMANDS[manager];
  const project = findProject(sourceRoot);
  const [, started = 'dist/main'] =
    /\bnode\s+(?:-\S+\s+)*([\w./-]+)\s*$/u.exec(scripts['start:prod'] ?? '') ?? [];
  const main = project === undefined ? started : `dist/apps/${project}/main`;
  // Scripts such as `prisma generate`, workspaces, and the settings of other package managers need further files.
  const needsAllFiles =
    manager !== 'npm' ||
    workspaces !== undefined ||
    ['preinstall', 'install', 'postinstall', 'prepare'].some((name) => name in scripts);
  const packageFiles = `COPY package*.json${onlyIf(tree.exists('.npmrc'), ' .npmrc')} ./\n`;
  return `\
# A disk of the cluster uses the SQLite that Node has from 22.13 on.
FROM node:22-slim AS build
WORKDIR /app
${needsAllFiles ? 'COPY . .\n' : packageFiles + onlyIf(vendor !== undefined, `COPY ${vendor}/ ${vendor}/\n`)}\
${onlyIf(manager === 'npm', NO_CLEAN_INSTALL)}\
RUN ${install}
${onlyIf(!needsAllFiles, 'COPY . .\n')}\
${onlyIf(isShared, NEEDS_BUILDKIT)}\
RUN ${manager} run build${onlyIf(project !== undefined, ` ${project}`)}${prune}
# The settings of registries may have tokens. The image gets only what is left in this stage.
RUN find . \\( ${REGISTRY_FILES.map((name) => `-name ${name}`).join(' -o ')} \\) -delete

FROM node:22-slim
ENV NODE_ENV=production
COPY --from=build --chown=1000:1000 /app /app
WORKDIR /app
# The user of the base image; by number, so that Kubernetes can see that it is not root.
USER 1000
# Exec form: node gets SIGTERM itself, and leaves the cluster before it ends.
CMD ["node", "${main.replace(/(?<!\.[cm]?js)$/u, '.js')}"]
`;
}
