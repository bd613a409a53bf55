// Finds the imports of a source file, and its uses of clocks, timers and random numbers.
import ts from 'typescript';

interface Use {
  readonly name: string;
  readonly line: number;
}

export interface Import extends Use {
  readonly typesOnly: boolean;
}

/**
 * The type checker keeps Node and the DOM out of the protocol. These globals belong to the language, or are
 * easy to declare.
 */
const IMPURE = new Set([
  'Date',
  'globalThis',
  'performance',
  'process',
  'queueMicrotask',
  'setImmediate',
  'setInterval',
  'setTimeout',
]);

/** Every folder may throw errors, so this class does not count as a dependency on the protocol's code. */
const isTypeLike = (element: ts.ImportSpecifier | ts.ExportSpecifier): boolean =>
  element.isTypeOnly || (element.propertyName ?? element.name).text === 'ClusterError';

function takesTypesOnly(node: ts.Node): boolean {
  if (ts.isImportTypeNode(node)) return true;
  if (ts.isExportDeclaration(node)) {
    if (node.isTypeOnly) return true;
    return (
      !!node.exportClause &&
      ts.isNamedExports(node.exportClause) &&
      node.exportClause.elements.every(isTypeLike)
    );
  }
  if (!ts.isImportDeclaration(node) || !node.importClause) return false;
  const { isTypeOnly, name, namedBindings } = node.importClause;
  if (isTypeOnly) return true;
  return (
    !name && !!namedBindings && ts.isNamedImports(namedBindings) && namedBindings.elements.every(isTypeLike)
  );
}

/** The module name, if this AST node refers to a module. */
function moduleNamed(node: ts.Node): ts.Node | undefined {
  if (ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) return node.moduleSpecifier;
  if (ts.isImportTypeNode(node))
    return ts.isLiteralTypeNode(node.argument) ? node.argument.literal : undefined;
  if (ts.isModuleDeclaration(node)) return node.name;
  if (ts.isExternalModuleReference(node)) return node.expression;
  if (!ts.isCallExpression(node)) return undefined;
  const { expression } = node;
  const isLoad =
    expression.kind === ts.SyntaxKind.ImportKeyword ||
    (ts.isIdentifier(expression) && expression.text === 'require') ||
    (ts.isPropertyAccessExpression(expression) && /^(mock|doMock|requireActual)$/.test(expression.name.text));
  return isLoad ? node.arguments[0] : undefined;
}

/** A name after a dot or before a colon is a member, not a global. */
function isMemberName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node;
  if (ts.isQualifiedName(parent)) return parent.right === node;
  if (ts.isBindingElement(parent)) return parent.propertyName === node;
  return (
    (ts.isPropertyAssignment(parent) ||
      ts.isPropertySignature(parent) ||
      ts.isPropertyDeclaration(parent) ||
      ts.isMethodSignature(parent) ||
      ts.isMethodDeclaration(parent) ||
      ts.isAccessor(parent) ||
      ts.isEnumMember(parent)) &&
    parent.name === node
  );
}

function impurity(node: ts.Node): string | undefined {
  if (!ts.isIdentifier(node) || isMemberName(node)) return undefined;
  if (IMPURE.has(node.text)) return node.text;
  if (node.text !== 'Math') return undefined;
  const { parent } = node;
  const isHarmless = ts.isPropertyAccessExpression(parent) && parent.name.text !== 'random';
  return isHarmless ? undefined : 'Math.random';
}

/** Imports of a file, and globals that a pure file must not use. `path` determines the language. */
export function scan(path: string, text: string): { imports: Import[]; impurities: Use[] } {
  const source = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const imports: Import[] = [];
  const impurities: Use[] = [];
  const lineOf = (node: ts.Node): number => source.getLineAndCharacterOfPosition(node.getStart()).line + 1;
  const visit = (node: ts.Node): void => {
    const named = moduleNamed(node);
    if (named && ts.isStringLiteralLike(named))
      imports.push({ name: named.text, line: lineOf(node), typesOnly: takesTypesOnly(node) });
    const impure = impurity(node);
    if (impure) impurities.push({ name: impure, line: lineOf(node) });
    ts.forEachChild(node, visit);
  };
  visit(source);
  return { imports, impurities };
}
