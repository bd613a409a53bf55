/** The built-in types that plain data lacks. Binary data travels as bytes, which arrive as a `Buffer` unless they are described here. */
import { types } from 'node:util';

const VIEWS = {
  DataView,
  Int8Array,
  Uint8Array,
  Uint8ClampedArray,
  Int16Array,
  Uint16Array,
  Int32Array,
  Uint32Array,
  Float32Array,
  Float64Array,
  BigInt64Array,
  BigUint64Array,
};

export type BuiltIn =
  | { readonly kind: 'ArrayBuffer' | keyof typeof VIEWS }
  | { readonly kind: 'RegExp'; readonly source: string; readonly flags: string };

export function describeBuiltIn(value: object): BuiltIn | undefined {
  if (types.isRegExp(value)) return { kind: 'RegExp', source: value.source, flags: value.flags };
  if (types.isAnyArrayBuffer(value)) return { kind: 'ArrayBuffer' };
  const kind: unknown = ArrayBuffer.isView(value) && Reflect.get(value, Symbol.toStringTag);
  return typeof kind === 'string' && kind in VIEWS ? { kind: kind as keyof typeof VIEWS } : undefined;
}

export function restoreBuiltIn(copy: object, builtIn: BuiltIn): object {
  if (builtIn.kind === 'RegExp') return new RegExp(builtIn.source, builtIn.flags);
  const { buffer } = new Uint8Array(copy as Uint8Array);
  return builtIn.kind === 'ArrayBuffer'
    ? buffer
    : (Reflect.construct(VIEWS[builtIn.kind], [buffer]) as object);
}
