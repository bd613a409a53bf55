/** Clusters have stored these texts. A change needs a new format, and both must stay readable. */
import { leaseFromText, leaseToText } from './lease-text.js';

const ID = '"id":"5a0c7c1e-8f0b-4a55-9d53-0d5f6f1f3b77"';

describe('format 1 of a lease', () => {
  it.each([
    [
      '"holder":{"name":"ä@shop","incarnation":"f0"},"token":1800000000000,"durationMs":5000,"era":"e1"',
      {
        holder: { name: 'ä@shop', incarnation: 'f0' },
        token: 1_800_000_000_000,
        durationMs: 5_000,
        era: 'e1',
      },
    ],
    [
      '"holder":null,"token":7,"durationMs":2000',
      { holder: null, token: 7, durationMs: 2_000, era: undefined },
    ],
  ])('is written, and read with and without its number: %s', (fields, record) => {
    const numbered = `{"format":1,${ID},${fields}}`;
    expect(leaseToText({ ...record, base: null }).replace(/"id":"[\w-]{36}"/, ID)).toBe(numbered);
    for (const text of [numbered, `{${ID},${fields}}`, `{"format":1,${ID},${fields},"later":[]}`])
      expect(leaseFromText(text)).toEqual({ ...record, version: text, isGivenBack: record.holder === null });
  });

  it.each(['2', '0', '"1"', 'null'])('is the only one that is read, not %s', (format) => {
    expect(() => leaseFromText(`{"format":${format},"holder":null,"token":7,"durationMs":2000}`)).toThrow(
      `has format ${format}, and this node reads format 1: update nest-cluster`,
    );
  });
});

describe('the lease of nodes that talk only to their engine (G7)', () => {
  const stored = '{"format":"engine-1","id":"1","holder":null,"token":7,"leaseMs":5000,"era":"e"}';

  it('is read and written as it was stored', () => {
    const lease = leaseFromText(stored);
    expect(lease).toMatchObject({ excludesMesh: true, isGivenBack: true, token: 7, durationMs: 5_000 });
    expect(leaseToText({ ...lease, base: null, era: 'e' }).replace(/"id":".*?"/, '"id":"1"')).toBe(stored);
  });

  it('does not count as released where it replaces a missing record', () => {
    expect(leaseFromText(stored.replace('7', '0')).isGivenBack).toBe(false);
  });
});
