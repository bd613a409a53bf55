// Enforces the rules for imports between folders and packages. Prints every violation, and exits with 1 if
// there is one.
//
// node scripts/boundaries.ts [root]
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { isBuiltin } from 'node:module';
import { join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { readManifest } from './manifest.ts';
import { scan, type Import } from './scan-imports.ts';

export interface Violation {
  readonly path: string;
  readonly line: number;
  readonly what: string;
  readonly rule: string;
}

interface SourceFile {
  /** The path is relative to the root, and has slashes. */
  readonly path: string;
  readonly text: string;
}

interface Place {
  readonly home: string;
  readonly top: string;
  readonly lib: string;
  readonly folders: readonly string[];
  readonly bare: string;
}

/** Returns the names of the dependencies of the package in a folder. */
type Declared = (home: string) => ReadonlySet<string>;
type Graph = Map<string, (Import & { readonly target: string })[]>;

const SCANNED = ['libs', 'apps', 'test', 'bench'];
/** Others must be able to write a package like these. */
const ENGINES = ['etcd', 'nats', 'postgres', 'redis'];
const SKIPPED = new Set(['node_modules', 'dist', 'coverage', 'test-results']);

/** Additional imports that are allowed in specs. */
const FOR_SPECS = [
  'jest',
  '@jest/globals',
  // Reads YAML.
  '@kubernetes/client-node',
  '@nestjs/platform-fastify',
  '@nestjs/event-emitter',
  '@nestjs/schedule',
  '@nestjs/testing',
  'fast-check',
  'supertest',
  'reflect-metadata',
];

/** Specs that run at the same time must draw their ports from one source, and a provider is tested in simulated elections. */
const FILES_FOR_SPECS = ['scripts/free-port.js', 'test/simulator/leases/index.js'];

const PROTOCOL = '@nest-cluster/protocol';
const CORE = '@nest-cluster/core';
const TESTING = '@nest-cluster/testing';
/** The entry `internal` of a package is for our own packages, tests and benchmarks. */
const MAY_USE_INTERNAL = ['libs', 'test', 'bench'];

/**
 * The folders of core, from the top. A folder imports only those of later rows, also for types. The folders of one row do not import
 * each other, so the two backends stay apart, and no feature knows more of them than the interfaces in `backend`.
 */
const CORE_FLOORS = [
  'module schematics',
  'mesh engine',
  'leader-work',
  'owners',
  'jobs',
  'rate-limits',
  'locks',
  'store deputies',
  'elections',
  'membership',
  'coordination',
  'messages',
  'leadership',
  'node',
  'options',
  'leases',
  'host',
  'methods',
  'telemetry',
  'channels strategies',
  'codecs',
  'backend',
  'support',
].map((row) => row.split(' '));

/** The same for the folders of `jobs`. The files beside them combine the folders. */
const JOBS_FLOORS = [
  '*.ts',
  'reporting',
  'running',
  'history',
  'placing',
  'declaring',
  'storing',
  'timing',
].map((name) => [name]);

/** The thread of the control plane and the simulator load these folders, and `nest add` runs before anything is installed. */
const WITHOUT_NEST =
  /^(support|backend|codecs|channels|strategies|schematics|engine\/cluster|mesh\/(codecs|control-plane|data-plane|links|registers))\b/;

const DRIVE_NO_MACHINE = /^(backend|codecs|strategies|schematics|mesh\/(codecs|links))\b/;

/** Packages that applications of core may lack. Only their types are imported. */
const TYPES_ONLY = ['@opentelemetry/api'];

const MACHINES = ['membership', 'leadership', 'lease-register', 'store', 'ephemeral', 'jobs', 'engine'];
const COMPOSITIONS = ['node-machine', 'index'];

/** Location of a file: its package folder, and the path under `src` or `test` as folders and a bare name. */
function place(path: string): Place {
  const [top = '', name = '', ...rest] = path.split('/');
  const inSource = rest[0] === 'src' || rest[0] === 'test' ? rest.slice(1) : rest;
  const bare = (inSource.at(-1) ?? '').replace(/\.[cm]?[jt]sx?$/, '').replace(/\.spec$/, '');
  return { home: `${top}/${name}`, top, lib: name, folders: inSource.slice(0, -1), bare };
}

const packageOf = (name: string): string => name.split('/', name.startsWith('@') ? 2 : 1).join('/');

/** The rule that an import within a package violates, or undefined. */
function brokenInside(from: Place, to: Place, isSpec: boolean): string | undefined {
  const [room, subroom] = from.folders;
  const [toRoom, toSubroom] = to.folders;
  if (from.lib === 'protocol') {
    if (!MACHINES.includes(toRoom ?? '') || room === toRoom) return undefined;
    // The fence writes the record of the lease, and runs no part of its machine.
    if (room === 'engine' && to.bare === 'lease-record') return undefined;
    if (MACHINES.includes(room ?? '')) return `${MACHINES.join(', ')} do not import each other`;
    const composes = room === undefined && COMPOSITIONS.includes(from.bare);
    return composes ? undefined : `only ${COMPOSITIONS.join(' and ')} combine the machines`;
  }
  if (from.lib !== 'core' || room === undefined) return undefined;
  if (room === 'strategies' && toRoom === room && subroom && toSubroom && subroom !== toSubroom)
    return 'strategies do not import each other';
  // A spec may start a whole application.
  if (isSpec) return undefined;
  if (room === 'jobs' && toRoom === room)
    return brokenOrder(JOBS_FLOORS, 'jobs', subroom ?? '*.ts', toSubroom ?? '*.ts');
  return brokenOrder(CORE_FLOORS, 'core', room, toRoom ?? to.bare);
}

function brokenOrder(
  floors: readonly string[][],
  parent: string,
  own: string,
  other: string,
): string | undefined {
  const floorOf = (name: string): number => floors.findIndex((row) => row.includes(name));
  const unknown = [own, other].find((name) => floorOf(name) < 0);
  if (unknown) return `${parent}/${unknown} needs a place in scripts/boundaries.ts`;
  if (own === other || floorOf(own) < floorOf(other)) return undefined;
  return `${parent}/${own} does not stand above ${parent}/${other}, and must not import it`;
}

/** One violation for each import that closes a circle. `graph`: the imports of each file, with their `target`. */
function circles(graph: Graph): Violation[] {
  const found: Violation[] = [];
  const visited = new Set<string>();
  const visit = (path: string, before: readonly string[]): void => {
    if (visited.has(path)) return;
    visited.add(path);
    const trail = [...before, path];
    for (const { name, line, target } of graph.get(path) ?? []) {
      if (trail.includes(target)) {
        const circle = [...trail.slice(trail.indexOf(target)), target].map((file) => posix.basename(file));
        found.push({
          path,
          line,
          what: `imports ${name}`,
          rule: `imports must not form a circle: ${circle.join(' > ')}`,
        });
      } else visit(target, trail);
    }
  };
  for (const path of graph.keys()) visit(path, []);
  return found;
}

/** The web page of the management package. It imports the types of the REST API from its own package. */
const isPage = ({ lib, folders: [first, second] }: Place): boolean =>
  lib === 'management' && first === 'page' && second === 'client';

/** The rule that an import of a package or a Node module violates, or undefined. */
function brokenByName(
  from: Place,
  { name, typesOnly }: Import,
  isSpec: boolean,
  declared: Declared,
): string | undefined {
  const own = packageOf(name);
  const ours = own.startsWith('@nest-cluster/');
  const isPublic = own === name || name === `${CORE}/engine`;
  if (ours && !isPublic && name !== `${own}/internal`)
    return 'packages are imported by name, without a path into them';
  if (ours && !isPublic && from.top === 'libs' && ENGINES.includes(from.lib) && own !== TESTING)
    return 'engines may only use the public API';
  if (ours && !isPublic && !MAY_USE_INTERNAL.includes(from.top))
    return 'applications may only use the public API';
  if (from.top !== 'libs') return undefined;
  if (isSpec && (isBuiltin(name) || FOR_SPECS.includes(own))) return undefined;
  // The packages below the testing kit are tested without it.
  if (isSpec && own === TESTING && !['protocol', 'core'].includes(from.lib)) return undefined;

  if (isPage(from))
    return (ours && typesOnly) || ['preact', 'uplot'].includes(own)
      ? undefined
      : 'the page runs in a browser, so it imports only types, Preact and its chart library';
  if (from.lib === 'protocol') return 'protocol depends on nothing';
  if (from.lib === 'core') {
    const folder = from.folders.join('/');
    if (ours && own !== PROTOCOL) return `core may only import ${PROTOCOL}`;
    if (ours)
      return DRIVE_NO_MACHINE.test(folder) && !typesOnly && !isSpec
        ? `core/${folder} may only import types from protocol`
        : undefined;
    if (isBuiltin(name)) return folder === 'backend' ? 'core/backend must not use Node' : undefined;
    const [plain] = WITHOUT_NEST.exec(folder) ?? [];
    if (plain && (own.startsWith('@nestjs/') || own === 'rxjs'))
      return `core/${plain} must not import ${own}`;
    if (TYPES_ONLY.includes(own) && !typesOnly && !isSpec) return `core may only import types of ${own}`;
  } else if (ours) {
    const allowed = from.lib === 'testing' ? [CORE, PROTOCOL, TESTING] : [CORE];
    return allowed.includes(own) ? undefined : `${from.lib} may import ${allowed.join(' and ')}`;
  }
  if (isBuiltin(name) || declared(from.home).has(own)) return undefined;
  return `${own} is missing in the dependencies of ${from.home}`;
}

export function violations(files: readonly SourceFile[], declared: Declared): Violation[] {
  const found: Violation[] = [];
  const graph: Graph = new Map();
  const paths = new Set(files.map(({ path }) => path));
  for (const { path, text } of files) {
    const from = place(path);
    const isSpec = /\.(spec|fixture)\.[cm]?tsx?$/.test(path);
    const { imports, impurities } = scan(path, text);
    if (from.top === 'libs' && !isSpec) graph.set(path, []);

    const room = from.folders[0];
    if (
      from.home === 'libs/core' &&
      room !== undefined &&
      path.includes('/src/') &&
      !CORE_FLOORS.flat().includes(room)
    )
      found.push({
        path,
        line: 1,
        what: 'is outside of all known folders',
        rule: `core has no folder ${room}`,
      });

    for (const used of imports) {
      let rule: string | undefined;
      if (used.name.startsWith('.') || used.name.startsWith('/')) {
        const target = posix.join(posix.dirname(path), used.name);
        const source = target.replace(/js$/, 'ts');
        graph.get(path)?.push({ ...used, target: paths.has(`${source}x`) ? `${source}x` : source });
        const to = place(target);
        if (to.home === from.home) rule = from.top === 'libs' ? brokenInside(from, to, isSpec) : undefined;
        else if (target.startsWith('libs/')) rule = 'libs are imported by package name';
        else if (from.top === 'libs' && !(isSpec && FILES_FOR_SPECS.includes(target)))
          rule = 'a library must not import files outside its folder';
      } else rule = brokenByName(from, used, isSpec, declared);
      if (rule) found.push({ path, line: used.line, what: `imports ${used.name}`, rule });
    }

    if (from.home !== 'libs/protocol' || isSpec) continue;
    for (const { name, line } of impurities)
      found.push({
        path,
        line,
        what: `uses ${name}`,
        rule: 'protocol must not use a clock, random numbers or the environment',
      });
  }
  return [...found, ...circles(graph)];
}

function* sources(root: string, folder: string): Generator<SourceFile> {
  for (const entry of readdirSync(join(root, folder), { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isDirectory() && !SKIPPED.has(entry.name)) yield* sources(root, path);
    else if (entry.isFile() && /\.[cm]?[jt]sx?$/.test(entry.name))
      yield { path: path.split(sep).join('/'), text: readFileSync(join(root, path), 'utf8') };
  }
}

function main(root: string): void {
  const known = new Map<string, ReadonlySet<string>>();
  const declared: Declared = (home) =>
    known.getOrInsertComputed(home, () => {
      const { dependencies, peerDependencies, peerDependenciesMeta } = readManifest(join(root, home));
      return new Set(Object.keys({ ...dependencies, ...peerDependencies, ...peerDependenciesMeta }));
    });
  const files = SCANNED.filter((top) => existsSync(join(root, top))).flatMap((top) => [
    ...sources(root, top),
  ]);
  const found = violations(files, declared);
  for (const { path, line, what, rule } of found) console.log(`${path}:${line} ${what}: ${rule}`);
  process.exitCode = found.length > 0 ? 1 : 0;
}

if (process.argv[1] && relative(process.argv[1], fileURLToPath(import.meta.url)) === '')
  main(process.argv[2] ?? fileURLToPath(new URL('..', import.meta.url)));
