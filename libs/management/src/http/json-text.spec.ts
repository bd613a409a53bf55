import * as fc from 'fast-check';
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
});
