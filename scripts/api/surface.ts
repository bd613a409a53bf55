// The public surface is what the manual shows, and what the signatures of those names reach.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

export interface Entry {
  readonly name: string;
  readonly home: string;
  readonly file: string;
}

const SECTIONS = ['start', 'guides', 'patterns', 'deploy', 'mesh', 'operate', 'runbooks', 'reference'];
/** Only the words of such blocks are names of the API. */
const CODE = /^ *```(?:ts|js)\n([^]*?)^ *```|^ *```[^]*?^ *```|`([^`]+)`/gm;

/** The words in the code of the pages for users. */
function readShownWords(root: string): Set<string> {
  const pages = [
    'README.md',
    ...readdirSync(join(root, 'libs')).map((lib) => `libs/${lib}/README.md`),
    ...SECTIONS.flatMap((section) =>
      readdirSync(join(root, 'docs', section)).map((page) => `docs/${section}/${page}`),
    ),
  ];
  const code = pages.flatMap((page) =>
    Array.from(
      readFileSync(join(root, page), 'utf8').matchAll(CODE),
      ([, block, span]) => block ?? span ?? '',
    ),
  );
  return new Set(code.join('\n').match(/\w+/g));
}

/** Users cannot use a private member, and they do not call a constructor that is marked as internal. */
function isHidden(node: ts.Node): boolean {
  const isPrivate =
    ts.canHaveModifiers(node) && node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword);
  return isPrivate || ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}

export function findUnshown(
  program: ts.Program,
  entries: readonly Entry[],
  root: string,
): { count: number; unshown: string[] } {
  const checker = program.getTypeChecker();
  const resolve = (symbol: ts.Symbol): ts.Symbol =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const exports = entries.flatMap(({ name: entry, file }) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)
      .map((symbol) => ({ entry, name: symbol.name, symbol: resolve(symbol) })),
  );
  const words = readShownWords(root);
  const reached = new Set(exports.filter(({ name }) => words.has(name)).map(({ symbol }) => symbol));
  const visit = (node: ts.Node): void => {
    if (isHidden(node)) return;
    const symbol = ts.isIdentifier(node) && checker.getSymbolAtLocation(node);
    if (symbol) reached.add(resolve(symbol));
    ts.forEachChild(node, visit);
  };
  // The loop also meets the symbols that it adds.
  for (const { declarations = [] } of reached)
    for (const declaration of declarations)
      if (!ts.isSourceFile(declaration) && !declaration.getSourceFile().fileName.includes('/node_modules/'))
        visit(declaration);
  return {
    count: exports.length,
    unshown: exports
      .filter(({ symbol }) => !reached.has(symbol))
      .map(({ entry, name }) => `${entry} ${name}`),
  };
}
