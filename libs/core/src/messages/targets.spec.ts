import { keyOf } from './targets.js';

describe('keyOf', () => {
  it.each([
    ['an empty key', ''],
    ['a key of more than 1,024 bytes', 'x'.repeat(1_025)],
    ['no text', 7 as unknown as string],
  ])('rejects %s', (_, key) => {
    expect(() => keyOf(key)).toThrow(expect.objectContaining({ code: 'CLUSTER_KEY_INVALID' }));
  });
});
