import { GuessLimit, WAIT_MS_MAX } from './guess-limit.js';

describe('wrong tokens', () => {
  it('slow down their address, and are forgotten', () => {
    const limit = new GuessLimit();
    let now = 0;
    for (let guess = 0; guess < 300; guess++) now += limit.waitMs('a', `${guess}`, now);
    expect(now).toBe(28_900);
    expect([limit.waitMs('a', undefined, now), limit.waitMs('b', undefined, now)]).toEqual([100, 0]);
    expect([1, 2].map(() => limit.waitMs('a', 'x', now + 61_000))).toEqual([0, 0]);
  });

  it('that are all the same delay only themselves', () => {
    const limit = new GuessLimit();
    const waits = Array.from({ length: 300 }, () => limit.waitMs('a', 'outdated', 0));
    expect([waits.at(-1), limit.waitMs('a', undefined, 0)]).toEqual([100, 0]);
  });

  it.each([
    [1, 61],
    [5_000, 1_085],
  ])('that come at once from %i addresses get %i answers', (addresses, answers) => {
    const limit = new GuessLimit();
    const waits = Array.from({ length: 5_000 }, (_, index) =>
      limit.waitMs(`${index % addresses}`, `${index}`, 0),
    );
    expect(waits.filter((ms) => ms <= WAIT_MS_MAX)).toHaveLength(answers);
  });
});
