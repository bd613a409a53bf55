/** How `nest add` sees the application that it changes. */
import type { Dependencies } from './dependencies.js';

/** The used part of the file tree of `@angular-devkit/schematics`. */
export interface Tree {
  exists(path: string): boolean;
  readText(path: string): string;
  getDir?(path: string): Folder;
  create(path: string, content: string): void;
  overwrite(path: string, content: string): void;
}

interface Folder {
  readonly subfiles?: readonly string[];
  readonly subdirs?: readonly string[];
  visit(visitor: (path: string) => void): void;
}

export interface Context {
  readonly logger: { info(message: string): void; warn(message: string): void };
  addTask(task: { toConfiguration(): { name: string; options: object } }): unknown;
}

/** The used part of `package.json`. */
export interface Manifest {
  readonly name?: string;
  readonly type?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly workspaces?: unknown;
  readonly dependencies?: Dependencies;
  readonly devDependencies?: Dependencies;
}

export type PackageManager = 'npm' | 'pnpm' | 'yarn';

export function findPackageManager(tree: Tree): PackageManager {
  return tree.exists('pnpm-lock.yaml') ? 'pnpm' : tree.exists('yarn.lock') ? 'yarn' : 'npm';
}

/** The version of Nest that the application has installed. Undefined if it lies outside the application's folder. */
export function readInstalledNest(tree: Tree): string | undefined {
  const path = 'node_modules/@nestjs/core/package.json';
  return tree.exists(path) ? (JSON.parse(tree.readText(path)) as { version?: string }).version : undefined;
}

/** The name of the project, if the sources belong to one in a monorepo of the Nest CLI. */
export function findProject(sourceRoot: string): string | undefined {
  return /^apps\/([^/]+)\/src$/u.exec(sourceRoot)?.[1];
}

/** The texts of the application's files without its tests, by their paths. */
export function readSources(tree: Tree, sourceRoot: string): Map<string, string> {
  const paths: string[] = [];
  tree.getDir?.(sourceRoot).visit((path) => paths.push(path));
  return new Map(
    paths.filter((path) => /(?<!spec)\.ts$/u.test(path)).map((path) => [path, tree.readText(path)]),
  );
}
