import { guaranteeOf, limitsOf } from './stream-storage.js';

describe('what NATS may lose', () => {
  it.each([
    [
      true,
      1,
      'engine',
      /^If the power of the NATS server fails, two may lead, unless sync_interval is always.$/,
    ],
    [true, 3, 'engine', /^If the power of one NATS server fails, two may lead, unless/],
    [false, 1, 'best-effort', /^If the NATS server restarts, the leases are deleted, because/],
    [false, 3, 'engine', /^If most NATS servers restart at the same time, the leases are deleted, because/],
  ])('depends on the storage: on disk %s, replicas %d', (isOnDisk, replicas, guarantee, limit) => {
    const storage = { isOnDisk, replicas };
    expect(guaranteeOf(storage)).toBe(guarantee);
    expect(limitsOf(storage, 'two may lead', 'the leases')).toEqual([expect.stringMatching(limit)]);
  });

  it('is not known before the stream is', () => {
    expect([guaranteeOf(undefined), limitsOf(undefined, '', '')]).toEqual(['engine', []]);
  });
});
