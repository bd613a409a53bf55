/** How `nest add` sees the application that it changes. */
import type { Dependencies } from './dependencies.js';

/** The used part of the file tree of `@angular-devkit/schematics`. */
export interface Tree {
  exists(path: string): boolean;
  readText(path: string): string;
  /** Allows comments. */
  readJson(path: string): unknown;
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
  /** Tasks run after the files are written, and after the tasks whose results are in `after`. */
  addTask(task: { toConfiguration(): { name: string; options: object } }, after?: unknown[]): unknown;
}

export interface Report {
  /** `error` names a step that is left to the user. The command goes on, and fails at its end. */
  readonly logger: Context['logger'] & { error(step: string): void };
}

/** The used part of `package.json`. */
export interface Manifest {
  readonly name?: string;
  readonly type?: string;
  readonly scripts?: Readonly<Record<string, string>>;
  readonly workspaces?: unknown;
  readonly packageManager?: string;
  readonly dependencies?: Dependencies;
  readonly devDependencies?: Dependencies;
}

/** The version of Nest that the application has installed. Undefined if it lies outside the application's folder. */
export function readInstalledNest(tree: Tree): string | undefined {
  const path = 'node_modules/@nestjs/core/package.json';
  return tree.exists(path) ? (JSON.parse(tree.readText(path)) as { version?: string }).version : undefined;
}
