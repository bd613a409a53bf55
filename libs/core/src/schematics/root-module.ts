/** Follows the imports of `main.ts` to the root module, and edits its metadata. */
import { posix } from 'node:path';
import type { Report, Tree } from './application.js';
import { keepingLineEnds, withImport, withoutComments } from './edits.js';
import type { Project, Sources } from './project.js';
import { loadEditor, type Metadata } from '../host/module-editor.js';

const CREATION = /\bNestFactory\s*\.create\w*\s*(?:<[^()]*>)?\(\s*(?:await\s+)?(\w+)/u;

/** The file that creates the application: `main.ts`, or the nearest one that it imports. */
export function findCreator({ main, sources }: Project): string {
  const reached = new Set([main]);
  for (const path of reached) {
    const code = withoutComments(sources.get(path) ?? '');
    if (CREATION.test(code)) return path;
    for (const [specifier] of code.matchAll(/(?<=\b(?:from|import)[ (]*['"])\.[^'"]*/gu))
      reached.add(resolveImport(sources, path, specifier) ?? main);
  }
  return main;
}

function resolveImport(sources: Sources, from: string, specifier: string): string | undefined {
  const base = posix.join(posix.dirname(from), specifier.replace(/\.[jt]s$/u, ''));
  return ['.ts', '.js', '/index.ts', '/index.js'].map((end) => base + end).find((path) => sources.has(path));
}

interface Declaration {
  readonly path: string;
  readonly className: string;
}

function findRootModule(project: Project): Declaration | undefined {
  const { sources } = project;
  const creator = findCreator(project);
  const code = withoutComments(sources.get(creator) ?? '');
  const [, local = 'AppModule'] = CREATION.exec(code) ?? [];
  const [, className = local] = new RegExp(`(\\w+) as ${local}\\b`, 'u').exec(code) ?? [];
  const [, specifier = ''] =
    new RegExp(`\\bimport [^'"]*\\b${local}\\b[^'"]*['"]([^'"]+)`, 'u').exec(code) ?? [];
  const declaring = [...sources.keys()].filter((path) =>
    declarationOf(className).test(withoutComments(sources.get(path) ?? '')),
  );
  // An alias of a path or a file of exports leads to the only class of that name.
  const path = [
    creator,
    resolveImport(sources, creator, specifier),
    declaring.length === 1 && declaring[0],
  ].find((each): each is string => typeof each === 'string' && declaring.includes(each));
  return path === undefined ? undefined : { path, className };
}

function declarationOf(className: string): RegExp {
  return new RegExp(`\\bclass ${className}\\b`, 'u');
}

export class RootModule {
  private readonly declaration: Declaration | undefined;
  private readonly left: string[] = [];

  constructor(
    private readonly tree: Tree,
    private readonly project: Project,
  ) {
    this.declaration = findRootModule(project);
  }

  /** The folder from which the module imports. */
  get folder(): string {
    return this.declaration ? posix.dirname(this.declaration.path) : this.project.sourceRoot;
  }

  /** Undefined if the module imports no other file. */
  get usesFileExtensions(): boolean | undefined {
    if (!/from ['"]\.{1,2}\//u.test(this.text)) return undefined;
    return /from ['"]\.{1,2}\/[^'"]+\.js['"]/u.test(this.text);
  }

  /** Imports the name with which `expression` begins, and adds the expression to the metadata, unless the module has that name. */
  add(from: string, metadata: Metadata, expression: string): void {
    const name = expression.replace(/\W.*/u, '');
    if (new RegExp(`\\b${name}\\b`, 'u').test(withoutComments(this.text))) return;
    const text = keepingLineEnds(this.text, (plain) => {
      const inserted = this.insert(plain, metadata, expression);
      return inserted === plain ? plain : withImport(inserted, name, from);
    });
    if (this.declaration && text !== this.text) this.tree.overwrite(this.declaration.path, text);
    else this.left.push(`${expression} from '${from}' to the ${metadata}`);
  }

  reportLeft({ logger }: Report): void {
    if (this.left.length === 0) return;
    const reason = this.declaration
      ? `The metadata in ${this.declaration.path} has no plain lists`
      : `${this.project.main} does not lead to a root module`;
    logger.error(`${reason}, so make these changes in your root module: add ${this.left.join(', and ')}`);
  }

  private get text(): string {
    return this.declaration ? this.tree.readText(this.declaration.path) : '';
  }

  private insert(text: string, metadata: Metadata, expression: string): string {
    if (this.declaration === undefined) return text;
    // The editor takes the first module of its text, and a file may have several.
    const end = text.search(declarationOf(this.declaration.className));
    const start = text.lastIndexOf('@Module(', end);
    if (start < 0 || /^(?:export )?class /mu.test(text.slice(start, end))) return text;
    const rest = 'class Root {}';
    const edited = new (loadEditor())(text.slice(start, end) + rest).insert(metadata, expression);
    return edited === undefined
      ? text
      : text.slice(0, start) + edited.slice(0, -rest.length) + text.slice(end);
  }
}
