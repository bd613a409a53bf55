import * as fc from 'fast-check';
import { isDeepStrictEqual } from 'node:util';
import { cpuMsOf } from '../support/cpu-time.fixture.js';
import { unionSets } from './conflict-resolver.js';

const unite = (...values: unknown[]): unknown =>
  unionSets().resolve(
    'k',
    values.map((value, at) => ({ value, node: `n${at}`, at })),
  );

/** Compares all pairs. */
function plainly(items: readonly unknown[]): unknown[] {
  const found = new Set<unknown>();
  for (const item of items) {
    const isKnown = [...found].some((known) => isDeepStrictEqual(known, item));
    if (typeof item !== 'object' || item === null || !isKnown) found.add(item);
  }
  return [...found];
}

// Few distinct values, so many are equal or nearly equal.
const scalar = fc.constantFrom<unknown>(
  0,
  -0,
  1,
  NaN,
  1n,
  '1',
  'a',
  '',
  true,
  null,
  undefined,
  2n ** 70n,
  '1,number 1',
);
const { item } = fc.letrec<{ item: unknown }>((tie) => ({
  item: fc.oneof(
    { maxDepth: 3, depthSize: 'small' },
    scalar,
    fc.constantFrom(0, 1).map((at) => new Date(at)),
    fc.array(fc.constantFrom(0, 1), { maxLength: 2 }).map((bytes) => Uint8Array.from(bytes)),
    fc.array(tie('item'), { maxLength: 3 }),
    fc.array(tie('item'), { maxLength: 3 }).map((items) => new Set(items)),
    fc.array(fc.tuple(tie('item'), tie('item')), { maxLength: 3 }).map((pairs) => new Map(pairs)),
    fc
      .array(fc.tuple(fc.constantFrom('a', 'b', '__proto__', 'length'), tie('item')), { maxLength: 3 })
      .map((pairs): unknown => Object.fromEntries(pairs)),
  ),
}));
const items = fc.array(item, { maxLength: 12 });

const COUNT = 5_000;

describe('unionSets', () => {
  it('returns each distinct item once, like a comparison of all pairs', async () => {
    await fc.assert(
      fc.property(fc.clone(items, 2), fc.clone(items, 2), ([one, copy], [other, again]) => {
        const expected = plainly([...one, ...other, ...copy, ...again]);
        // Of two equal objects, the first must be taken.
        const lists = unite(one, [...other, ...copy], again) as unknown[];
        expect(
          lists.length === expected.length && lists.every((each, at) => Object.is(each, expected[at])),
        ).toBe(true);
        const united = unite(new Set(one), new Set(other), new Set(copy), new Set(again)) as Set<unknown>;
        const ofSets = plainly([...new Set(one), ...new Set(other), ...new Set(copy), ...new Set(again)]);
        expect(isDeepStrictEqual([...united], ofSets)).toBe(true);
      }),
      { numRuns: 1_000 },
    );
  });

  it.each<[string, (at: number) => unknown]>([
    ['records', (at) => ({ kind: 'order', id: at, note: undefined })],
    ['records in records', (at) => ({ kind: 'order', of: { customer: { id: at } } })],
    ['lists', (at) => ['order', [at]]],
    ['maps', (at) => new Map([['id', { at }]])],
    ['sets', (at) => new Set([{ at }])],
    ['dates', (at) => new Date(at)],
    ['bytes', (at) => Uint8Array.of(at >> 8, at & 255)],
  ])('merges thousands of %s per side quickly (S7)', (_, make) => {
    const side = (from: number): unknown[] => Array.from({ length: COUNT }, (_each, at) => make(from + at));
    const [one, other] = [side(0), side(COUNT / 2)];
    let united: unknown[] = [];
    expect(cpuMsOf(() => (united = unite(one, other) as unknown[]))).toBeLessThan(1_000);
    expect(united).toHaveLength(1.5 * COUNT);
    expect(united.every((each, at) => isDeepStrictEqual(each, make(at)))).toBe(true);
  });
});
