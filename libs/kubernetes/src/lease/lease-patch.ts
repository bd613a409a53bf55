/**
 * A change of a Lease as a JSON patch (RFC 6902). The server applies it to any version of the object in which the fields of the election
 * are as they were read, and repeats it if another program writes at the same time.
 */
import { isRecord } from '@nest-cluster/core/internal';
import { FORMAT_ANNOTATION, TOKEN_ANNOTATION } from './lease-record.js';

export interface PatchStep {
  readonly op: 'test' | 'add' | 'remove';
  readonly path: string;
  readonly value?: unknown;
}

/** Fields that every write of an election changes, or that identify the term and the object. */
const TESTED = [
  ['metadata', 'uid'],
  ['metadata', 'annotations', TOKEN_ANNOTATION],
  ['spec', 'holderIdentity'],
  ['spec', 'renewTime'],
] as const;
const FORMAT = ['metadata', 'annotations', FORMAT_ANNOTATION] as const;
const CHANGED = [['metadata', 'annotations'], ['spec']] as const;

/** Undefined if the object that was read lacks one of the fields. */
export function patchLease(read: unknown, next: object): readonly PatchStep[] | undefined {
  const tests = TESTED.map((path) => ({ op: 'test', path: pointer(path), value: at(read, path) }) as const);
  if (tests.some(({ value }) => typeof value !== 'string')) return undefined;
  // The first release wrote no format. A node that sets another one also changes `renewTime`.
  const format = at(read, FORMAT);
  if (format !== undefined) tests.push({ op: 'test', path: pointer(FORMAT), value: format });
  return [...tests, ...CHANGED.flatMap((path) => changes(path, at(read, path), at(next, path)))];
}

function changes(path: readonly string[], before: unknown, after: unknown): PatchStep[] {
  if (!isRecord(before) || !isRecord(after)) return [];
  const added = Object.entries(after).filter(([field, value]) => before[field] !== value);
  const removed = Object.entries(before).filter(([field]) => !(field in after));
  return [
    ...added.map(([field, value]) => ({ op: 'add', path: pointer([...path, field]), value }) as const),
    ...removed.flatMap(([field, value]) => {
      const place = pointer([...path, field]);
      return [{ op: 'test', path: place, value } as const, { op: 'remove', path: place } as const];
    }),
  ];
}

function at(object: unknown, path: readonly string[]): unknown {
  return path.reduce<unknown>((inner, field) => (isRecord(inner) ? inner[field] : undefined), object);
}

function pointer(path: readonly string[]): string {
  return path.map((field) => `/${field.replaceAll('~', '~0').replaceAll('/', '~1')}`).join('');
}
