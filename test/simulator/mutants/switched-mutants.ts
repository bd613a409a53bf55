/**
 * One build of the protocol that contains many mutants, each behind a switch. V8 then compiles and optimises the protocol once,
 * which is most of what a mutant costs.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join, normalize } from 'node:path';
import { pathToFileURL } from 'node:url';
import ts from 'typescript';
import type { Edit, Mutant } from './mutant.js';
import { bundleProtocol, DIST, editsOf } from './mutation.js';

const SWITCH = 'globalThis.MUTANT';

/** A mutated copy of a function's body, and the place at the start of that body where it goes. */
interface Branch {
  readonly source: ts.SourceFile;
  readonly at: number;
  readonly code: string;
}

export class SwitchedMutants {
  private readonly sources = new Map<string, ts.SourceFile>();
  private readonly numbers = new Map<Mutant, number>();

  constructor(private readonly folder: string) {}

  /** Leaves out a mutant that edits another package, code outside a function, or text that no longer exists. */
  async build(mutants: readonly Mutant[]): Promise<void> {
    const branches = mutants.flatMap((mutant, number) => this.branchesOf(mutant, number));
    const edited = new Map<string, string>();
    for (const { source, at, code } of branches.sort((a, b) => b.at - a.at)) {
      // TypeScript writes slashes on all systems.
      const path = normalize(source.fileName);
      const text = edited.get(path) ?? source.text;
      edited.set(path, text.slice(0, at) + code + text.slice(at));
    }
    await bundleProtocol(this.folder, edited);
  }

  /** Writes a module that switches this mutant on when it loads. Returns `false` if the build does not contain the mutant. */
  writeSwitch(folder: string, mutant: Mutant): boolean {
    const number = this.numbers.get(mutant);
    if (number === undefined) return false;
    const protocol = JSON.stringify(pathToFileURL(join(this.folder, 'index.js')));
    writeFileSync(join(folder, 'index.js'), `export * from ${protocol};\n${SWITCH} = ${number};\n`);
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    return true;
  }

  private branchesOf(mutant: Mutant, number: number): Branch[] {
    const copies = new Map<ts.Block, string>();
    for (const edit of editsOf(mutant)) {
      const body = this.bodyAround(edit);
      if (body === undefined) return [];
      copies.set(body, (copies.get(body) ?? body.getText()).split(edit.find).join(edit.replace));
    }
    this.numbers.set(mutant, number);
    return Array.from(copies, ([body, copy]) => ({
      source: body.getSourceFile(),
      at: body.getStart() + 1,
      code: `if (${SWITCH} === ${number}) { ${copy} return; }`,
    }));
  }

  private bodyAround({ file, find }: Edit): ts.Block | undefined {
    const path = join(DIST, file);
    if (file.startsWith('..') || !ts.sys.fileExists(path)) return undefined;
    const source =
      this.sources.get(path) ??
      ts.createSourceFile(path, readFileSync(path, 'utf8'), ts.ScriptTarget.Latest, true);
    this.sources.set(path, source);
    if (source.text.split(find).length !== 2) return undefined;
    const at = source.text.indexOf(find);
    const search = (node: ts.Node): ts.Block | undefined =>
      ts.isBlock(node) &&
      ts.isFunctionLike(node.parent) &&
      node.getStart() < at &&
      at + find.length < node.end
        ? node
        : ts.forEachChild(node, search);
    return search(source);
  }
}
