// Writes the Markdown for one public name. `links` has the address of each public name, by its symbol and by its text.
import ts from 'typescript';
import { dropRules, findSymbol, readDocs } from './declarations.mjs';

/** Markdown and Vue must read none of these characters. */
const escapeCode = (code) => code.replace(/[<>&*_[\]{}|`\\]/g, (char) => `&#${char.codePointAt(0)};`);
const joinBlocks = (blocks) => blocks.filter(Boolean).join('\n\n');
const isMethod = (member) => ts.isMethodDeclaration(member) || ts.isMethodSignature(member);

/** Returns the identifiers in a declaration that name a public type, except in its members. */
function listReferences(root, links) {
  const found = [];
  const visit = (node) => {
    if (node !== root && root.members?.includes(node) && !ts.isEnumDeclaration(root)) return;
    const href = ts.isIdentifier(node) && node !== root.name && links.get(findSymbol(node));
    if (href) found.push({ node, href });
    ts.forEachChild(node, visit);
  };
  visit(root);
  return found;
}

/** Links the names in backticks, such as `ClusterTick`, `@WithLock()` and `ClusterCrons.schedule()`. */
function linkText(text, links) {
  return text.replace(/`[^`]+`|[<{]/g, (part) => {
    if (!part.startsWith('`')) return escapeCode(part);
    const [, name] = /^`(@\w+|[A-Z]\w+)(?:\.\w+)?(?:\(\))?`$/.exec(part) ?? [];
    const href = name && links.get(name.replace('@', ''));
    return href ? `[${part}](${href})` : part;
  });
}

function writeType(type, links) {
  const source = type.getSourceFile().text;
  let [text, at] = ['', type.getStart()];
  for (const { node, href } of listReferences(type, links)) {
    text += `${escapeCode(source.slice(at, node.getStart()))}[${escapeCode(node.text)}](${href})`;
    at = node.end;
  }
  return `<code>${(text + escapeCode(source.slice(at, type.end))).replace(/\s+/g, ' ')}</code>`;
}

/** Prints a declaration without its docstring and without the members that get their own entries. */
function writeCode(declaration, links) {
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
function writeDeclarations(declarations, links) {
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
function isInjected({ parameters }, links) {
  return parameters.some(({ type }) => {
    const symbol = type !== undefined && ts.isTypeReferenceNode(type) ? findSymbol(type.typeName) : undefined;
    return symbol?.declarations !== undefined && !links.has(symbol);
  });
}

function isShown(member, links) {
  const { Private, Protected } = ts.ModifierFlags;
  if ((ts.getCombinedModifierFlags(member) & (Private | Protected)) !== 0) return false;
  if (member.name !== undefined && ts.isPrivateIdentifier(member.name)) return false;
  if (ts.isSetAccessor(member)) return false;
  return !readDocs(member).isInternal && !(ts.isConstructorDeclaration(member) && isInjected(member, links));
}

function writeField(member, links) {
  const docs = readDocs(member);
  const name = `**\`${member.name.getText()}${member.questionToken ? '?' : ''}\`**`;
  const isNested = member.type?.getText().includes('/**');
  const type = member.type ? writeType(member.type, links) : `\`${member.initializer?.getText()}\``;
  const head = isNested ? name : `${name}: ${type}`;
  const text = linkText(docs.text, links);
  const item = joinBlocks([text ? `${head}<br>${text}` : head, isNested && writeCode(member, links)]);
  return `- ${item.replace(/\n(?!\n)/g, '\n  ')}`;
}

function writeMembers(owner, declarations, links) {
  const members = declarations
    .filter((each) => ts.isClassDeclaration(each) || ts.isInterfaceDeclaration(each))
    .flatMap((each) => each.members.filter((member) => isShown(member, links)));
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

export function hasExample({ symbol }) {
  const nodes = symbol.declarations.flatMap((declaration) => [declaration, ...(declaration.members ?? [])]);
  return nodes.some((node) => readDocs(node).examples.length > 0);
}

export function writeSection({ name, symbol }, links) {
  // Features add members to some interfaces in declarations of their own.
  const heads = symbol.declarations.filter(
    (each, at, all) => !ts.isInterfaceDeclaration(each) || at === all.findIndex(ts.isInterfaceDeclaration),
  );
  return joinBlocks([
    `### ${name} {#${name}}`,
    ...writeDeclarations(heads, links),
    ...writeMembers(name, symbol.declarations, links),
  ]);
}
