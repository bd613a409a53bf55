/** The application among the projects of the Nest CLI: its settings, its sources, and the file that its build writes. */
import { posix } from 'node:path';
import type { Tree } from './application.js';

/** The texts of files by their paths, which have no leading slash. */
export type Sources = ReadonlyMap<string, string>;

export interface Project {
  /** Undefined outside a monorepo. */
  readonly name: string | undefined;
  /** It is the only application, or the one that `nest build` and `start:prod` mean without a name. */
  readonly isDefault: boolean;
  readonly root: string;
  readonly sourceRoot: string;
  readonly language: 'ts' | 'js';
  /** The source file that starts the application. */
  readonly main: string;
  /** What `nest build` makes of that file. */
  readonly builtMain: string;
  /** Its files and those of the monorepo's libraries that it imports, without tests, as they were before `nest add`. */
  readonly sources: Sources;
}

/** The used part of `nest-cli.json`, and of each of its projects. */
interface Settings {
  readonly type?: string;
  readonly root?: string;
  readonly sourceRoot?: string;
  readonly entryFile?: string;
  readonly language?: string;
  readonly compilerOptions?: {
    readonly builder?: string | { readonly type?: string };
    readonly webpack?: boolean;
    readonly tsConfigPath?: string;
  };
  readonly projects?: Readonly<Record<string, Settings>>;
}

interface TsConfig {
  readonly extends?: unknown;
  readonly compilerOptions?: { readonly rootDir?: string; readonly outDir?: string };
}

const SETTINGS_FILES = ['nest-cli.json', '.nest-cli.json'];
/** Also ends a circle of `extends`. */
const BASES_MAX = 8;

export function readProject(tree: Tree, givenRoot: string): Project {
  const sourceRoot = tidy(givenRoot);
  const file = SETTINGS_FILES.find((path) => tree.exists(path));
  const all = file === undefined ? {} : (tree.readJson(file) as Settings);
  const projects = Object.entries(all.projects ?? {});
  const isOwn = (settings: Settings): boolean => tidy(settings.sourceRoot ?? 'src') === sourceRoot;
  const [name, own = {}] = projects.find(([, settings]) => isOwn(settings)) ?? [
    /^apps\/([^/]+)\/src$/u.exec(sourceRoot)?.[1],
  ];
  const language = all.language === 'js' ? 'js' : 'ts';
  const root = name === undefined ? '.' : tidy(own.root ?? posix.dirname(sourceRoot));
  const entry = own.entryFile ?? all.entryFile ?? 'main';

  const sources = readSources(tree, sourceRoot, language);
  const libraries = projects.filter(([, settings]) => settings.type === 'library' && !isOwn(settings));
  const ownCount = sources.size;
  // The loop also visits the files that it adds.
  for (const [, text] of sources)
    for (const [library, settings] of libraries.filter(([each]) => imports(text, each))) {
      const files = readSources(tree, settings.sourceRoot ?? `libs/${library}/src`, language);
      for (const [path, content] of files) sources.set(path, content);
    }

  const options = { ...all.compilerOptions, ...own.compilerOptions };
  const { builder = (options.webpack ?? file === undefined) ? 'webpack' : 'tsc' } = options;
  const isBundled = ['webpack', 'rspack'].includes(
    typeof builder === 'string' ? builder : (builder.type ?? ''),
  );
  const config = tidy(
    options.tsConfigPath ?? (tree.exists('tsconfig.build.json') ? 'tsconfig.build.json' : 'tsconfig.json'),
  );
  // Without `rootDir`, the compiler takes the folder that contains all sources.
  const rootDir = readFolder(tree, config, 'rootDir') ?? (sources.size > ownCount ? '.' : sourceRoot);
  const builtMain = isBundled
    ? posix.join('dist', root, entry)
    : posix.join(readFolder(tree, config, 'outDir') ?? 'dist', posix.relative(rootDir, sourceRoot), entry);
  return {
    name,
    isDefault: name === undefined || isOwn(all),
    root,
    sourceRoot,
    language,
    main: posix.join(sourceRoot, `${entry}.${language}`),
    builtMain: `${builtMain}.js`,
    sources,
  };
}

function tidy(path: string): string {
  return posix.join(path, '.');
}

function imports(text: string, library: string): boolean {
  const specifiers = text.match(/(?<=\bfrom ['"])[^'"]+/gu) ?? [];
  return specifiers.some((path) => !/^(?:\.\/|@nest)/u.test(path) && path.split('/').includes(library));
}

function readSources(tree: Tree, folder: string, language: string): Map<string, string> {
  const paths: string[] = [];
  tree.getDir?.(folder).visit((path) => paths.push(tidy(path.replace(/^\//u, ''))));
  const pattern = new RegExp(`(?<!spec|\\.test|\\.d)\\.${language}$`, 'u');
  const own = paths.filter((path) => pattern.test(path) && !path.includes('node_modules/'));
  return new Map(own.map((path) => [path, tree.readText(path)]));
}

function readFolder(tree: Tree, path: string, option: 'rootDir' | 'outDir', depth = 0): string | undefined {
  // The tree throws for a path outside the application.
  if (depth > BASES_MAX || path.startsWith('../') || !tree.exists(path)) return undefined;
  const { compilerOptions, extends: base } = tree.readJson(path) as TsConfig;
  const resolve = (relative: string): string => posix.join(posix.dirname(path), relative);
  const given = compilerOptions?.[option];
  if (given !== undefined) return resolve(given);
  if (typeof base !== 'string') return undefined;
  return readFolder(tree, resolve(base.replace(/(?<!\.json)$/u, '.json')), option, depth + 1);
}
