/** The dependencies that `nest add` adds. Our packages come from where the application has core from. */
import { posix, resolve } from 'node:path';

export type Dependencies = Readonly<Record<string, string>>;

const SCOPE = '@nest-cluster/';
const CORE_TARBALL = /nest-cluster-core(?=-[^/]+\.tgz$)/u;
/** Only npm and pnpm install peers, and an installation from git declares none. */
const CLIENTS: Readonly<Record<string, Dependencies>> = {
  '@nest-cluster/kubernetes': { '@kubernetes/client-node': '^2.0.3' },
  '@nest-cluster/nats': { '@nats-io/transport-node': '^3.5.0' },
  '@nest-cluster/postgres': { pg: '^8.23.1' },
  '@nest-cluster/redis': { ioredis: '^6.2.0' },
};

/** Packages that show that an application already runs a server. */
const SIGNS = [
  ['postgres', ['pg', 'postgres', 'pg-promise', '@prisma/adapter-pg', '@mikro-orm/postgresql']],
  ['redis', ['ioredis', 'redis', 'bullmq', 'bull', '@keyv/redis']],
  ['nats', ['@nats-io/transport-node', 'nats']],
] as const;

export function engineOfClients(
  present: Dependencies,
): readonly [engine: (typeof SIGNS)[number][0], client: string] | undefined {
  const found = SIGNS.flatMap(([engine, clients]) => clients.map((client) => [engine, client] as const));
  return found.find(([, client]) => client in present);
}

/** What the application lacks to use `packages`. Throws if one of them cannot be installed. */
export function missingFor(
  packages: readonly string[],
  present: Dependencies,
  exists: (path: string) => boolean,
): Dependencies {
  const lacks = (name: string): boolean => present[name] === undefined;
  const core = present[`${SCOPE}core`];
  const needed = CORE_TARBALL.test(core ?? '') ? [`${SCOPE}protocol`, ...packages] : packages;
  const own = isFromGit(present)
    ? []
    : needed.filter(lacks).map((name) => [name, beside(core, name)] as const);
  const unpacked = own.filter(([, source]) => findTarballs(present) !== undefined && !exists(pathOf(source)));
  const [first] = unpacked;
  if (first !== undefined) {
    const [path, names] = [pathOf(first[1]), unpacked.map(([name]) => name)];
    throw new Error(
      `${path} does not exist. Create it with ${packCommand(names, posix.dirname(path))} in the nest-cluster repository, and run nest add again`,
    );
  }
  const clients = packages.flatMap((name) => Object.entries(CLIENTS[name] ?? {}));
  return Object.fromEntries([...own, ...clients.filter(([name]) => lacks(name))]);
}

export function isFromGit(present: Dependencies): boolean {
  return present[`${SCOPE}core`] === undefined && present['nest-cluster'] !== undefined;
}

/** The folder of our tarballs, if the application installs them from files. */
export function findTarballs(present: Dependencies): string | undefined {
  const core = present[`${SCOPE}core`] ?? '';
  const isFile = CORE_TARBALL.test(core) && !/^https?:/u.test(core);
  return isFile ? posix.dirname(posix.normalize(pathOf(core))) : undefined;
}

/** The command that writes the tarballs of our packages among `names` into a folder of the application. */
export function packCommand(names: readonly string[], folder: string): string {
  const ours = new Set(
    names.filter((name) => name.startsWith(SCOPE)).map((name) => name.slice(SCOPE.length)),
  );
  const out = resolve(folder);
  return `npm run pack -- ${[...ours].join(' ')} --out ${/^[\w./:\\-]+$/u.test(out) ? out : `"${out}"`}`;
}

/** The version of Terminus that belongs to the application's Nest. */
export function terminusFor(nest: string | undefined): Dependencies {
  return { '@nestjs/terminus': majorOf(nest) === 11 ? '^11.0.0' : '^12.0.0' };
}

function majorOf(range = ''): number {
  return Number(/^[~^]?(\d+)/u.exec(range)?.[1]);
}

function pathOf(source: string): string {
  return source.replace(/^file:/u, '');
}

/** npm picks the latest Terminus for Nest 11, too. It is an ES module, so the tests would fail once the root module imports it. */
export function replacementsFor(present: Dependencies): Dependencies {
  const isTooNew =
    'jest' in present && majorOf(present['@nestjs/core']) === 11 && majorOf(present['@nestjs/terminus']) > 11;
  return isTooNew ? { '@nestjs/terminus': '^11.0.0' } : {};
}

function beside(core: string | undefined, name: string): string {
  if (core !== undefined && CORE_TARBALL.test(core))
    return core.replace(CORE_TARBALL, `nest-cluster-${name.slice(SCOPE.length)}`);
  // Any other path or URL names core alone.
  if (core === undefined || /[:/]/u.test(core))
    throw new Error(`Install ${name} in the same way as ${SCOPE}core, and run nest add again`);
  return core;
}
