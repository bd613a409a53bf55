/** Verifies `docs/guides/store.md`: its resolver compiles and fulfils the rules, and all names exist. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { ClusterStore } from '@nest-cluster/core';
import { expectResolver } from '@nest-cluster/testing';
import { StockResolver } from './stock-resolver.js';
import { readPages } from './pages.js';

const page = readPages('guides/store', 'reference/store', 'reference/store');

describe('docs/guides/store.md', () => {
  it('contains a resolver that compiles, works as described, and does not depend on order', async () => {
    expect(page).toContain(await readFile(join(__dirname, 'stock-resolver.ts'), 'utf8'));
    const write = (value: unknown, at: number) => ({ value, node: 'n', at });
    const resolver = new StockResolver();
    expect(resolver.resolve('stock:1', [write(7, 2), write(5, 1)])).toBe(5);
    expect(resolver.resolve('name:1', [write('later', 2), write('earlier', 1)])).toBe('later');
    expectResolver(resolver, [
      { key: 'stock:1', values: [3, 2, 5] },
      { key: 'name:1', values: ['a', 'b', 'c'] },
    ]);
  });

  it('uses existing names of the store', () => {
    for (const [, name = ''] of page.matchAll(/store\.(\w+)\(/g))
      expect({ name, exists: name in ClusterStore.prototype }).toEqual({ name, exists: true });
  });
});
