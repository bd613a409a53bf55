/** Every public name and member has a docstring with units and defaults, which users read in their editor. */
import { readdirSync, statSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { DEFAULTS } from '@nest-cluster/core/internal';
import ts from 'typescript';

const LIBS = join(__dirname, '../../libs');
const PACKAGES = readdirSync(LIBS).filter((name) => statSync(join(LIBS, name)).isDirectory());
const entryOf = (name: string) => join(LIBS, name, 'src/index.ts');

/** Parses only our own files. Comments need no types, and checking Nest's would take most of a minute. */
function readSources(): ts.Program {
  const options: ts.CompilerOptions = { noLib: true, types: [], module: ts.ModuleKind.ESNext };
  const host = ts.createCompilerHost(options);
  host.resolveModuleNameLiterals = (literals, from) =>
    literals.map(({ text }) => {
      const resolvedFileName = resolve(from, '..', text.replace(/\.js$/, '.ts'));
      const isOurs = text.startsWith('.') && ts.sys.fileExists(resolvedFileName);
      return {
        resolvedModule: isOurs ? { resolvedFileName, extension: ts.Extension.Ts } : undefined,
      };
    });
  return ts.createProgram(PACKAGES.map(entryOf), options, host);
}

const program = readSources();
const checker = program.getTypeChecker();

/** TypeScript assigns the comment at the top of a file to the first declaration. */
function isAboutFile(symbol: ts.Symbol): boolean {
  const [declaration] = symbol.declarations ?? [];
  const comments = declaration === undefined ? [] : ts.getJSDocCommentsAndTags(declaration);
  return comments.length === 1 && comments[0]?.pos === 0;
}

function isDocumented(symbol: ts.Symbol): boolean {
  if (symbol.getJsDocTags(checker).some(({ name }) => name === 'internal')) return true;
  return symbol.getDocumentationComment(checker).length > 0 && !isAboutFile(symbol);
}

/** The value of `type` in a union explains itself. Overrides inherit their text. */
function needsDocs(member: ts.Symbol): boolean {
  const [declaration] = member.declarations ?? [];
  if (declaration === undefined || member.name === 'type' || /^__|#/.test(member.name)) return false;
  if (ts.isTypeParameterDeclaration(declaration)) return false;
  const { Private, Protected, Override } = ts.ModifierFlags;
  return (ts.getCombinedModifierFlags(declaration) & (Private | Protected | Override)) === 0;
}

/**
 * Times need a unit. Optional options need a stated default. The options in a group,
 * such as `Partial<BusSettings>`, have defaults of their own.
 */
function isComplete(owner: string, member: ts.Symbol): boolean {
  if (member.getJsDocTags(checker).some(({ name }) => name === 'internal')) return true;
  const text = ts.displayPartsToString(member.getDocumentationComment(checker));
  const [declaration] = member.declarations ?? [];
  const isGroup = declaration !== undefined && /\bPartial</.test(declaration.getText());
  const isOption = owner.endsWith('Options') && (member.flags & ts.SymbolFlags.Optional) !== 0 && !isGroup;
  const hasUnit = !member.name.endsWith('Ms') || /milliseconds|\bms\b/.test(text);
  return hasUnit && (!isOption || /\bdefault\b/i.test(text));
}

function undocumented(name: string, symbol: ts.Symbol): string[] {
  const isType = (symbol.flags & (ts.SymbolFlags.Class | ts.SymbolFlags.Interface)) !== 0;
  const members = isType ? [...(symbol.members?.values() ?? []), ...(symbol.exports?.values() ?? [])] : [];
  const silent = members.filter(
    (member) => needsDocs(member) && !(isDocumented(member) && isComplete(name, member)),
  );
  return [...(isDocumented(symbol) ? [] : [name]), ...silent.map((member) => `${name}.${member.name}`)];
}

it.each(PACKAGES)('every public name of @nest-cluster/%s has a docstring', (lib) => {
  const source = program.getSourceFile(entryOf(lib));
  const entry = source && checker.getSymbolAtLocation(source);
  const names = entry === undefined ? [] : checker.getExportsOfModule(entry);
  expect(names).not.toEqual([]);
  const silent = names.flatMap((symbol) => {
    const target = symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;
    const file = target.declarations?.[0]?.getSourceFile().fileName;
    return file === undefined ? [] : undocumented(symbol.name, target);
  });
  expect(silent).toEqual([]);
});

/** Reads `default 10000`, `Default: 1 MiB` or a value in backticks. */
function readDefault(member: ts.Symbol): string | undefined {
  const text = ts.displayPartsToString(member.getDocumentationComment(checker));
  const [, value, unit] = /default:?\s+`?(\d[\d,]*(?:\.\d+)?|[\w-]+)( MiB)?/i.exec(text) ?? [];
  return unit ? String(Number(value) * 2 ** 20) : value?.replaceAll(',', '');
}

// These defaults depend on the application's package, on the address, and on the lease.
const { cluster: _cluster, port: _port, ...MODULE_DEFAULTS } = DEFAULTS;
const { renewMs: _renewMs, ...LEADERSHIP_DEFAULTS } = DEFAULTS.leadership;

it.each([
  ['core', 'ClusterOptions', MODULE_DEFAULTS],
  ['core', 'StoreLimits', DEFAULTS.store],
  ['core', 'BusSettings', DEFAULTS.bus],
  ['protocol', 'LeadershipOptions', LEADERSHIP_DEFAULTS],
  ['protocol', 'MembershipOptions', DEFAULTS.membership],
])('the docstrings of %s: %s state the defaults that the code has', (lib, name, defaults) => {
  const declaration = program
    .getSourceFiles()
    .filter(({ fileName }) => fileName.includes(`/libs/${lib}/`))
    .flatMap(({ statements }) => statements.filter(ts.isInterfaceDeclaration))
    .find((each) => each.name.text === name);
  const members = declaration && checker.getSymbolAtLocation(declaration.name)?.members;
  const options = Object.entries(defaults).flatMap(([option, value]: [string, unknown]) => {
    const member = members?.get(ts.escapeLeadingUnderscores(option));
    if (member === undefined || typeof value === 'object') return [];
    return { option, actual: JSON.stringify(value).replaceAll('"', ''), stated: readDefault(member) };
  });
  expect(options).not.toEqual([]);
  expect(options.filter(({ actual, stated }) => actual !== stated)).toEqual([]);
});
