import * as fc from 'fast-check';
import { cpuMsOf } from '../cpu-time.fixture.js';
import { parseJson } from './json-text.js';
import { Problem } from './problem.js';

const SIGNS = Array.from('[]{}",:\\-+.0123eEtrufalsn ');
const parse = (text: string) => parseJson(Buffer.from(text));

describe('untrusted JSON', () => {
  it('is parsed like by JSON.parse', async () => {
    await fc.assert(
      fc.property(fc.json({ maxDepth: 8 }), (text) => expect(parse(text)).toEqual(JSON.parse(text))),
    );
  });

  it('is rejected with a reason if it is invalid', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: fc.constantFrom(...SIGNS) }), (text) => {
        let parsed: unknown;
        try {
          parsed = JSON.parse(text);
        } catch {
          expect(() => parse(text)).toThrow(Problem);
          return;
        }
        expect(parse(text)).toEqual(parsed);
      }),
    );
    expect(() => parseJson(Buffer.from([0x22, 0xff, 0x22]))).toThrow('not valid UTF-8');
  });

  it('may contain brackets and numbers in strings', () => {
    const text = JSON.stringify({ '[[[': '['.repeat(1_000), b: '\\"1e400', c: '"' });
    expect(parse(text)).toEqual(JSON.parse(text));
  });

  it('is rejected early if it is too deep, and truncated in the error if it is long (timed)', () => {
    const cpuMs = cpuMsOf(() => {
      expect(() => parse('['.repeat(2 * 1024 * 1024))).toThrow('more than 64 levels');
      expect(() => parse('[{"a":'.repeat(33))).toThrow('more than 64 levels');
    });
    expect(cpuMs).toBeLessThan(500);
    expect(() => parse(`[1${'0'.repeat(500)}]`)).toThrow(/the number 10{39}… cannot be kept exactly/);
  });
});
