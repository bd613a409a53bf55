import * as fc from 'fast-check';
import { isKeptExactly } from './exact-number.js';

describe('a number in JSON', () => {
  it('is exact if JavaScript wrote it', async () => {
    await fc.assert(
      fc.property(fc.double({ noNaN: true, noDefaultInfinity: true }), (value) => {
        for (const literal of [String(value), value.toExponential(), value.toExponential(16)])
          expect(isKeptExactly(literal)).toBe(true);
      }),
    );
    await fc.assert(
      fc.property(fc.maxSafeInteger(), (value) => expect(isKeptExactly(String(value))).toBe(true)),
    );
  });

  it.each([
    '0',
    '-0',
    '0.0e999999',
    '1E2',
    '10.0',
    '1e23',
    '9007199254740992',
    '100000000000000000000',
    '5e-324',
  ])('is exact: %s', (literal) => expect(isKeptExactly(literal)).toBe(true));

  it.each([
    '1e400',
    '-1e400',
    '1e-400',
    '9007199254740993',
    '-9007199254740993',
    '9007199254740993.25',
    '123456789012345678901234567890',
    '3.14159265358979323846',
    `1${'0'.repeat(400)}`,
  ])('would lose precision: %s', (literal) => expect(isKeptExactly(literal)).toBe(false));
});
