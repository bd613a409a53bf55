// What code can do with the exports of a package, as paths through their types:
//
//   core Cluster type .dial (1) is:string       the first argument of `dial` may be a string
//   core Cluster type .dial takes:1             it can be called with one argument
//
// A line of a report changes with each addition. A path holds until something is taken away, also if its member moves to a
// base class, or its type gets another name.
import ts from 'typescript';

const { SymbolFlags, TypeFlags, ModifierFlags } = ts;
const STEPS_MAX = 8;
const LEAVES = TypeFlags.StringLike | TypeFlags.NumberLike | TypeFlags.BooleanLike | TypeFlags.Null;

/**
 * Source that names each released type without arguments. If a type has become generic, released programs get its defaults.
 * @param {string[]} paths @param {{ name: string, file: string }[]} entries
 */
export function declareBareTypes(paths, entries) {
  const roots = new Set(paths.map((path) => path.split(' ', 3).join(' ')));
  const members = [...roots].flatMap((root) => {
    const [entry, type, kind] = root.split(' ');
    const file = entries.find(({ name }) => name === entry)?.file.replace(/\.d\.ts$/, '.js');
    return file && kind === 'type' ? [`'${root}': import(${JSON.stringify(file)}).${type};`] : [];
  });
  return `export interface BareTypes { ${members.join('\n')} }`;
}

export class Uses {
  #bare = new Map();
  #checker;
  #roots = new Map();
  #exported = new Set();

  /** @param {ts.Program} program @param {{ name: string, file: string }[]} entries @param {string} bareTypes */
  constructor(program, entries, bareTypes) {
    const checker = program.getTypeChecker();
    this.#checker = checker;
    for (const { name, type } of program.getSourceFile(bareTypes).statements[0].members)
      this.#bare.set(name.text, checker.getTypeFromTypeNode(type));
    for (const { name, file } of entries)
      for (const named of checker.getExportsOfModule(
        checker.getSymbolAtLocation(program.getSourceFile(file)),
      )) {
        const symbol = named.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(named) : named;
        const isTypeOnly = named.declarations?.some(ts.isTypeOnlyExportDeclaration);
        this.#exported.add(symbol);
        if (symbol.flags & SymbolFlags.Type)
          this.#roots.set(`${name} ${named.name} type`, checker.getDeclaredTypeOfSymbol(symbol));
        if (symbol.flags & SymbolFlags.Value && !isTypeOnly)
          this.#roots.set(`${name} ${named.name} value`, checker.getTypeOfSymbol(symbol));
      }
  }

  /** @returns {string[]} */
  all() {
    return [...new Set([...this.#roots].flatMap(([path, type]) => this.#paths(path, type, [])))];
  }

  /** @param {string} path */
  has(path) {
    const words = path.split(' ');
    const root = words.splice(0, 3).join(' ');
    if (!this.#roots.has(root)) return false;
    let types = [...new Set([this.#roots.get(root), this.#bare.get(root)])].filter(Boolean);
    for (const word of words)
      types = types
        .flatMap((type) => this.#steps(type, () => true))
        .flatMap(([step, next]) => (step === word ? [next] : []));
    return types.length > 0;
  }

  /** An exported type has its own paths. Other classes, and other named types of the state machines, are internal. */
  #ends(symbol) {
    const file = symbol?.declarations?.[0]?.getSourceFile().fileName ?? '';
    return (
      this.#exported.has(symbol) ||
      (symbol?.flags & SymbolFlags.Class && isOffered(symbol.declarations[0])) ||
      (file.includes('/libs/protocol/') &&
        (symbol.flags & SymbolFlags.Type) !== 0 &&
        symbol.name !== '__type')
    );
  }

  #paths(path, type, above) {
    if (type === undefined || above.includes(type) || above.length === STEPS_MAX) return [path];
    const enters = (part) =>
      (above.length === 0 && part === type) || !this.#ends(part.aliasSymbol ?? part.symbol);
    // A callback may be given more arguments.
    const isCallback = /\(\d+\)$/.test(path);
    const paths = this.#steps(type, enters)
      .filter(([step]) => !(isCallback && step.startsWith('takes:')))
      .flatMap(([step, next]) => this.#paths(`${path} ${step}`, next, [...above, type]));
    return paths.length > 0 ? paths : [path];
  }

  #steps(type, enters) {
    const checker = this.#checker;
    if (!enters(type) || !enters(type.getNonNullableType())) return [];
    if (type.isUnionOrIntersection()) return type.types.flatMap((part) => this.#steps(part, enters));
    if (type.isTypeParameter() && type.getConstraint()?.flags & TypeFlags.String) return [['is:string']];
    if (type.flags & TypeFlags.Unknown)
      return ['string', 'number', 'boolean', 'null'].map((leaf) => [`is:${leaf}`]);
    if (type.isStringLiteral()) return [[`is:'${encodeURI(type.value)}'`]];
    if (type.flags & LEAVES) return [[`is:${checker.typeToString(checker.getBaseTypeOfLiteralType(type))}`]];
    if (!(type.flags & TypeFlags.Object)) return [];
    if (type.objectFlags & ts.ObjectFlags.Reference && !isOffered(type.symbol?.declarations?.[0]))
      return checker
        .getTypeArguments(type)
        .slice(0, 1)
        .map((item) => [`${type.symbol?.name.replace('Readonly', '') ?? 'Array'}<>`, item]);
    const members = type
      .getProperties()
      .filter(({ name, declarations }) => !/^(#|__)/.test(name) && isOffered(declarations?.[0]));
    return [
      ...members.flatMap((member) => [
        [`.${member.name}`, checker.getTypeOfSymbol(member)],
        ...(member.flags & SymbolFlags.Optional ? [[`omits:${member.name}`]] : []),
      ]),
      ...[...type.getCallSignatures(), ...type.getConstructSignatures()].flatMap((each) => this.#call(each)),
    ];
  }

  #call(signature) {
    const { declaration, parameters } = signature;
    if (!isOffered(declaration)) return [];
    // Nest constructs the providers, from parts that applications cannot get.
    if (ts.isConstructorDeclaration(declaration) && isProvider(declaration.parent)) return [];
    const required = declaration.parameters.filter(
      (each) => !each.questionToken && !each.dotDotDotToken,
    ).length;
    return [
      ...Array.from({ length: parameters.length - required + 1 }, (_, more) => [`takes:${required + more}`]),
      ...parameters.map((parameter, at) => [`(${at + 1})`, this.#checker.getTypeOfSymbol(parameter)]),
      ...this.#spreadTuple(signature),
      ['returns', signature.getReturnType()],
    ];
  }

  /** A rest parameter whose type is a tuple stands for one parameter for each of its elements. */
  #spreadTuple({ declaration, parameters }) {
    if (!declaration.parameters.at(-1)?.dotDotDotToken) return [];
    const tuple = this.#checker.getTypeOfSymbol(parameters.at(-1));
    if (!this.#checker.isTupleType(tuple)) return [];
    return this.#checker
      .getTypeArguments(tuple)
      .flatMap((element, at) => [
        [`(${parameters.length + at})`, element],
        ...(at + 1 >= tuple.target.minLength ? [[`takes:${parameters.length + at}`]] : []),
      ]);
  }
}

function isOffered(declaration) {
  return (
    declaration !== undefined &&
    !declaration.getSourceFile().fileName.includes('/node_modules/') &&
    !(ts.getCombinedModifierFlags(declaration) & (ModifierFlags.Private | ModifierFlags.Protected)) &&
    !ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === 'internal')
  );
}

/** Typings have no decorators, so this reads the compiled class. */
function isProvider(declaration) {
  const code = ts.sys.readFile(declaration.getSourceFile().fileName.replace(/\.d\.ts$/, '.js')) ?? '';
  return code.includes(`], ${declaration.name?.text});`);
}
