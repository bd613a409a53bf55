import * as fc from 'fast-check';
import { plainValue } from './plain-value.js';

describe('a value as JSON', () => {
  it('is unchanged if JSON supports it', async () => {
    await fc.assert(
      fc.property(fc.jsonValue(), (value) => {
        const plain = plainValue(value);
        expect(plain.exact).toBe(true);
        expect(JSON.stringify(plain.value)).toBe(JSON.stringify(value));
      }),
    );
  });

  it.each([
    [1n, '1'],
    [NaN, 'NaN'],
    [new Date(0), '1970-01-01T00:00:00.000Z'],
    [new Date(NaN), null],
    [new Uint8Array([1, 2]), 'AQI='],
    [new Map([['a', 1]]), [['a', 1]]],
    [new Set([1]), [1]],
  ])('is converted and marked as inexact if JSON does not support it: %p', (value, expected) => {
    expect(plainValue({ value })).toEqual({ value: { value: expected }, exact: false, isCut: false });
  });

  it('is truncated if it is too deep', () => {
    let deep: unknown = 1;
    for (let level = 0; level < 100_000; level++) deep = [deep];
    expect(plainValue(deep).exact).toBe(false);
  });

  it('is truncated at its size limit, with a mark', () => {
    const cut = { exact: false, isCut: true };
    expect(plainValue('x'.repeat(100), 50)).toEqual({ value: `${'x'.repeat(42)}…`, ...cut });
    const long = Array.from({ length: 1_000_000 }, () => 1);
    expect(plainValue(long, 100)).toEqual({ value: [...Array.from({ length: 11 }, () => 1), '…'], ...cut });
    expect(plainValue(new Uint8Array(10_000_000), 100)).toEqual({ value: '…', ...cut });
    expect(plainValue({ a: 1, b: 'x'.repeat(100), c: 1 }, 60)).toMatchObject({
      value: { a: 1, '…': '…' },
      ...cut,
    });
    expect(plainValue('x', 50)).toEqual({ value: 'x', exact: true, isCut: false });
  });
});
