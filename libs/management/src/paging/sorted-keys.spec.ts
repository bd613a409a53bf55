import * as fc from 'fast-check';
import { keyPage } from './key-page.js';
import { SortedKeys } from './sorted-keys.js';

it('has the pages of a walk over all keys, after any changes', async () => {
  const digits = fc.nat(99).map(String);
  const pages = fc.array(
    fc.tuple(fc.constantFrom('', '1', '25', 'x'), fc.integer({ min: 1, max: 1_000 }), digits),
  );
  const property = fc.property(fc.nat(5_000), digits, digits, pages, async (count, from, to, asked) => {
    const [sorted, all] = [new SortedKeys(), new Set<string>()];
    const keys = Array.from({ length: count }, (_, index) => String((index * 7_919) % 4_001));
    for (const set of [sorted, all]) {
      for (const key of keys) set.add(key);
      for (const key of keys) if (key >= from && key < to) set.delete(key);
      for (const key of keys.slice(0, 20)) set.add(key);
    }
    for (const page of asked) expect(sorted.page(...page)).toEqual(await keyPage(all, ...page));
  });
  await fc.assert(property, { seed: 1, numRuns: 30 });
});
