// Finds the public names of the packages in their compiled declarations, and reads their docstrings.
import { readdirSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';

export interface Export {
  readonly name: string;
  readonly symbol: ts.Symbol;
  readonly declarations: readonly ts.Declaration[];
  readonly file: string;
}

export const LIBS = fileURLToPath(new URL('../../libs', import.meta.url));
/** Such as `(Q5, C13)`. They mean nothing to the readers of the reference. */
const RULES = /\s*\([A-Z]\d+[a-z]?(?:(?:, | and | to )[A-Z]\d+[a-z]?)*\)/g;

const findEntry = (name: string): string => join(LIBS, name, 'dist/index.d.ts');
// Applications use the names that core exports from protocol, not protocol itself.
export const PACKAGES = readdirSync(LIBS).filter((name) => name !== 'protocol');

/** Reads only our own files, because other types are shown by name. */
function createProgram(): ts.Program {
  const options = { noLib: true, types: [], module: ts.ModuleKind.ESNext };
  const host = ts.createCompilerHost(options);
  host.resolveModuleNameLiterals = (literals, from) =>
    literals.map(({ text }) => {
      const [, own] = /^@nest-cluster\/(\w+)$/.exec(text) ?? [];
      const file = own ? findEntry(own) : resolve(from, '..', text.replace(/\.js$/, '.d.ts'));
      const isOurs = (own || text.startsWith('.')) && ts.sys.fileExists(file);
      return { resolvedModule: isOurs ? { resolvedFileName: file, extension: ts.Extension.Dts } : undefined };
    });
  return ts.createProgram(PACKAGES.map(findEntry), options, host);
}

const program = createProgram();
const checker = program.getTypeChecker();

const resolveAlias = (symbol: ts.Symbol | undefined): ts.Symbol | undefined =>
  symbol && symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

/** Returns the symbol that an identifier in a declaration means. */
export const findSymbol = (identifier: ts.Node): ts.Symbol | undefined =>
  resolveAlias(checker.getSymbolAtLocation(identifier));

export const dropRules = (text: string): string => text.replace(RULES, '');

/** Returns the parts of a declaration's docstring. */
export function readDocs(declaration: ts.Node): { text: string; examples: string[]; isInternal: boolean } {
  const comment = ts.getJSDocCommentsAndTags(declaration).findLast(ts.isJSDoc);
  const readText = (node: ts.JSDoc | ts.JSDocTag | undefined): string =>
    dropRules(ts.getTextOfJSDocComment(node?.comment) ?? '');
  const readTags = (name: string): string[] =>
    (comment?.tags ?? []).filter(({ tagName }) => tagName.text === name).map(readText);
  return {
    text: readText(comment),
    // TypeScript would read a decorator as a tag, so the docstrings escape it.
    examples: readTags('example').map((example) => example.replaceAll('\\@', '@')),
    isInternal: readTags('internal').length > 0,
  };
}

/** Returns what a package exports, each under the name that users import. */
export function listExports(name: string): Export[] {
  const source = program.getSourceFile(findEntry(name));
  if (source === undefined) throw new Error(`libs/${name} is not compiled. Run npm run build first.`);
  return checker.getExportsOfModule(checker.getSymbolAtLocation(source)!).flatMap((exported) => {
    const symbol = resolveAlias(exported);
    const declarations = symbol?.declarations ?? [];
    const [first] = declarations;
    if (symbol === undefined || first === undefined || readDocs(first).isInternal) return [];
    return [{ name: exported.name, symbol, declarations, file: first.getSourceFile().fileName }];
  });
}
