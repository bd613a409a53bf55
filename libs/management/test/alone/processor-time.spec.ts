/** Inputs whose size could keep a node busy cost little processor time. */
import { cpuMsOf } from '../../src/cpu-time.fixture.js';
import { isKeptExactly } from '../../src/http/exact-number.js';
import { parseJson } from '../../src/http/json-text.js';
import { plainValue } from '../../src/http/plain-value.js';

const parse = (text: string) => parseJson(Buffer.from(text));

it('a number in JSON is checked quickly, however long it is', () => {
  const cpuMs = cpuMsOf(() => {
    for (const literal of [
      `0.${'0'.repeat(1_000_000)}1`,
      '7'.repeat(1_000_000),
      `1e${'9'.repeat(1_000_000)}`,
    ])
      expect(isKeptExactly(literal)).toBe(false);
  });
  expect(cpuMs).toBeLessThan(1_000);
});

it('untrusted JSON is rejected early if it is too deep, and truncated in the error if it is long', () => {
  const cpuMs = cpuMsOf(() => {
    expect(() => parse('['.repeat(2 * 1024 * 1024))).toThrow('more than 64 levels');
    expect(() => parse('[{"a":'.repeat(33))).toThrow('more than 64 levels');
  });
  expect(cpuMs).toBeLessThan(500);
  expect(() => parse(`[1${'0'.repeat(500)}]`)).toThrow(/the number 10{39}… cannot be kept exactly/);
});

it('a value as JSON contains the beginning of a very large integer, without a delay', () => {
  const huge = BigInt(`0x${'abc'.repeat(400_000)}`);
  const cpuMs = cpuMsOf(() => {
    expect(plainValue([huge, -huge]).value).toEqual([
      `0x${'abc'.repeat(22).slice(0, 64)}… (1200000 hexadecimal digits)`,
      `-0x${'abc'.repeat(22).slice(0, 64)}… (1200000 hexadecimal digits)`,
    ]);
  });
  expect(cpuMs).toBeLessThan(500);
  expect(plainValue(2n ** 1_000n).value).toBe(String(2n ** 1_000n));
});
