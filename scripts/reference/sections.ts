// Writes the Markdown for one public name. `links` has the address of each public name, by its symbol and by its text.
import ts from 'typescript';
import { dropRules, findSymbol, readDocs, type Export } from './declarations.ts';

export type Links = ReadonlyMap<string | ts.Symbol | undefined, string>;
type Reference = { readonly node: ts.Identifier; readonly href: string };
type Member = ts.NamedDeclaration &
  Partial<Pick<ts.PropertyDeclaration, 'questionToken' | 'type' | 'initializer'>>;

const listMembers = (node: ts.Node): readonly Member[] =>
  (node as { members?: readonly Member[] }).members ?? [];

/** Markdown and Vue must read none of these characters. */
const escapeCode = (code: string): string =>
  code.replace(/[<>&*_[\]{}|`\\]/g, (char) => `&#${char.codePointAt(0)};`);
const joinBlocks = (blocks: readonly (string | false | undefined)[]): string =>
  blocks.filter(Boolean).join('\n\n');
const isMethod = (member: ts.Node): member is ts.MethodDeclaration | ts.MethodSignature =>
  ts.isMethodDeclaration(member) || ts.isMethodSignature(member);

/** Returns the identifiers in a declaration that name a public type, except in its members. */
function listReferences(root: ts.Node, links: Links): Reference[] {
  const found: Reference[] = [];
  const visit = (node: ts.Node): void => {
    if (node !== root && listMembers(root).some((member) => member === node) && !ts.isEnumDeclaration(root))
      return;
    const href =
      ts.isIdentifier(node) && node !== (root as ts.NamedDeclaration).name && links.get(findSymbol(node));
    if (href) found.push({ node, href });
    ts.forEachChild(node, visit);
  };
  visit(root);
  return found;
}

/** Links the names in backticks, such as `ClusterTick`, `@WithLock()` and `ClusterCrons.schedule()`. */
function linkText(text: string, links: Links): string {
  return text.replace(/`[^`]+`|[<{]/g, (part) => {
    if (!part.startsWith('`')) return escapeCode(part);
    const [, name] = /^`(@\w+|[A-Z]\w+)(?:\.\w+)?(?:\(\))?`$/.exec(part) ?? [];
    const href = name && links.get(name.replace('@', ''));
    return href ? `[${part}](${href})` : part;
  });
}

function writeType(type: ts.TypeNode, links: Links): string {
  const source = type.getSourceFile().text;
  let [text, at] = ['', type.getStart()];
  for (const { node, href } of listReferences(type, links)) {
    text += `${escapeCode(source.slice(at, node.getStart()))}[${escapeCode(node.text)}](${href})`;
    at = node.end;
  }
  return `<code>${(text + escapeCode(source.slice(at, type.end))).replace(/\s+/g, ' ')}</code>`;
}

/** Prints a declaration without its docstring and without the members that get their own entries. */
function writeCode(declaration: ts.Node, links: Links): string {
  const node = ts.isVariableDeclaration(declaration) ? declaration.parent.parent : declaration;
  const hasMembers = ts.isClassDeclaration(node) || ts.isInterfaceDeclaration(node);
  const code = dropRules(
    node.getText().slice(0, hasMembers ? node.members.pos - node.getStart() - 1 : undefined),
  )
    .trim()
    .replace(/^(?:export )?(?:declare )?/, '')
    .replace(/\{[^{}]*\}(\??: \w*Options\b)/g, 'options$1')
    .replace(/import\("[^"]+"\)\./g, '')
    .replace(/^(?: {4})+/gm, (indent) => indent.slice(indent.length / 2));
  const used = new Set(
    listReferences(declaration, links).map(({ node: { text }, href }) => `[\`${text}\`](${href})`),
  );
  return joinBlocks([`\`\`\`ts\n${code}\n\`\`\``, used.size > 0 && `Types: ${[...used].join(', ')}`]);
}

/** Prints the overloads of a function or a method. The one with an example comes first. */
function writeDeclarations(declarations: readonly ts.Node[], links: Links): string[] {
  return declarations
    .map((declaration) => ({ declaration, docs: readDocs(declaration) }))
    .sort((one, other) => other.docs.examples.length - one.docs.examples.length)
    .flatMap(({ declaration, docs }) => [
      linkText(docs.text, links),
      ...docs.examples.map((example) => `**Example**\n\n${example}`),
      writeCode(declaration, links),
    ]);
}

/** A class whose constructor needs something that is not exported is injected, not constructed. */
function isInjected({ parameters }: ts.ConstructorDeclaration, links: Links): boolean {
  return parameters.some(({ type }) => {
    const symbol = type !== undefined && ts.isTypeReferenceNode(type) ? findSymbol(type.typeName) : undefined;
    return symbol?.declarations !== undefined && !links.has(symbol);
  });
}

function isShown(member: Member, links: Links): boolean {
  const { Private, Protected } = ts.ModifierFlags;
  if ((ts.getCombinedModifierFlags(member) & (Private | Protected)) !== 0) return false;
  if (member.name !== undefined && ts.isPrivateIdentifier(member.name)) return false;
  if (ts.isSetAccessor(member)) return false;
  return !readDocs(member).isInternal && !(ts.isConstructorDeclaration(member) && isInjected(member, links));
}

function writeField(member: Member, links: Links): string {
  const docs = readDocs(member);
  const name = `**\`${member.name?.getText()}${member.questionToken ? '?' : ''}\`**`;
  const isNested = member.type?.getText().includes('/**');
  const type = member.type ? writeType(member.type, links) : `\`${member.initializer?.getText()}\``;
  const head = isNested ? name : `${name}: ${type}`;
  const text = linkText(docs.text, links);
  const item = joinBlocks([text ? `${head}<br>${text}` : head, isNested && writeCode(member, links)]);
  return `- ${item.replace(/\n(?!\n)/g, '\n  ')}`;
}

function writeMembers(owner: string, declarations: readonly ts.Declaration[], links: Links): string[] {
  const members = declarations
    .filter((each) => ts.isClassDeclaration(each) || ts.isInterfaceDeclaration(each))
    .flatMap((each) => listMembers(each).filter((member) => isShown(member, links)));
  const fields = members.filter((member) => member.name !== undefined && !isMethod(member));
  const unnamed = members.filter((member) => member.name === undefined);
  const methods = [...new Set(members.filter(isMethod).map(({ name }) => name.getText()))];
  return [
    fields.map((field) => writeField(field, links)).join('\n'),
    ...writeDeclarations(unnamed, links),
    ...methods.flatMap((name) => {
      const overloads = members.filter((member) => member.name?.getText() === name);
      const heading = `#### ${name.replace(/[[\]]/g, '\\$&')}() {#${owner}-${name.replace(/\W/g, '')}}`;
      return [heading, ...writeDeclarations(overloads, links)];
    }),
  ];
}

export function hasExample({ declarations }: Export): boolean {
  const nodes = declarations.flatMap((declaration) => [declaration, ...listMembers(declaration)]);
  return nodes.some((node) => readDocs(node).examples.length > 0);
}

export function writeSection({ name, declarations }: Export, links: Links): string {
  // Features add members to some interfaces in declarations of their own.
  const heads = declarations.filter(
    (each, at, all) => !ts.isInterfaceDeclaration(each) || at === all.findIndex(ts.isInterfaceDeclaration),
  );
  return joinBlocks([
    `### ${name} {#${name}}`,
    ...writeDeclarations(heads, links),
    ...writeMembers(name, declarations, links),
  ]);
}
