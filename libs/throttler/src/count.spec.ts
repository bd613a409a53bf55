/** One node decides like the storage that `@nestjs/throttler` uses by default. */
import { ThrottlerStorageService } from '@nestjs/throttler';
import * as fc from 'fast-check';
import { decide, lifetimeOf, type Count, type Limits } from './count.js';

const START = 1_700_000_000_000;
const NAME = 'default';

describe('decide', () => {
  const clock = jest.spyOn(Date, 'now');
  afterAll(() => clock.mockRestore());

  it('answers like the reference, and forgets a count only when it no longer matters', async () => {
    const limits: fc.Arbitrary<Limits> = fc.record({
      ttl: fc.constantFrom(0, 700, 5_000),
      limit: fc.integer({ min: 0, max: 6 }),
      blockDuration: fc.constantFrom(0, 300, 5_000, 12_000),
    });
    const pauses = fc.array(fc.constantFrom(0, 1, 99, 300, 700, 1_300, 5_000, 12_000), { maxLength: 60 });
    await fc.assert(
      fc.property(limits, pauses, async (given, waits) => {
        const reference = new ThrottlerStorageService();
        let own: Count | undefined;
        let end = 0;
        let now = START;
        for (const wait of waits) {
          now += wait;
          clock.mockReturnValue(now);
          if (end <= now) own = undefined;
          const { answer, next } = decide(own, [], given, now);
          if (next !== undefined) [own, end] = [next, now + lifetimeOf(next, given.ttl, now)];
          const expected = await reference.increment(
            'key',
            given.ttl,
            given.limit,
            given.blockDuration,
            NAME,
          );
          // The reference returns a negative time if the client is not blocked.
          const timeToBlockExpire = expected.isBlocked ? expected.timeToBlockExpire : 0;
          expect(answer).toEqual({ ...expected, timeToBlockExpire });
        }
        reference.onApplicationShutdown();
      }),
      { numRuns: 500 },
    );
  });

  it('keeps a count small if the limit is high, and frees requests at most 1 % of the ttl early', () => {
    const limits = { ttl: 60_000, limit: 5_000, blockDuration: 60_000 };
    let own: Count | undefined;
    for (let request = 0; request < 5_000; request++)
      own = decide(own, [], limits, START + request * 10).next ?? own;
    expect(own?.hits.length).toBeLessThanOrEqual(101);
    expect(decide(own, [], limits, START + 59_399).answer).toMatchObject({
      totalHits: 5_001,
      isBlocked: true,
    });
  });
});
