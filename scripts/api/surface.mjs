// The public surface is what the manual shows, and what the signatures of those names reach.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import ts from 'typescript';

const SECTIONS = ['start', 'guides', 'patterns', 'deploy', 'mesh', 'operate', 'runbooks', 'reference'];
/** Only the words of such blocks are names of the API. */
const CODE = /^ *```(?:ts|js)\n([^]*?)^ *```|^ *```[^]*?^ *```|`([^`]+)`/gm;

/** The words in the code of the pages for users. @param {string} root */
function readShownWords(root) {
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
function isHidden(node) {
  const isPrivate = node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword);
  return isPrivate || ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}

/**
 * @param {ts.Program} program @param {{ name: string, file: string }[]} entries @param {string} root
 * @returns {{ count: number, unshown: string[] }}
 */
export function findUnshown(program, entries, root) {
  const checker = program.getTypeChecker();
  const resolve = (symbol) =>
    symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
  const exports = entries.flatMap(({ name: entry, file }) =>
    checker
      .getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)))
      .map((symbol) => ({ entry, name: symbol.name, symbol: resolve(symbol) })),
  );
  const words = readShownWords(root);
  const reached = new Set(exports.filter(({ name }) => words.has(name)).map(({ symbol }) => symbol));
  const visit = (node) => {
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
