import { GuessLimit, WAIT_MS_MAX } from './guess-limit.js';

describe('wrong tokens', () => {
  it('slow down their address, and are forgotten', () => {
    const limit = new GuessLimit();
    let now = 0;
    for (let guess = 0; guess < 300; guess++) now += limit.waitMs('a', true, now);
    expect(now).toBe(28_900);
    expect([limit.waitMs('a', false, now), limit.waitMs('b', false, now)]).toEqual([100, 0]);
    expect([1, 2].map(() => limit.waitMs('a', true, now + 61_000))).toEqual([0, 0]);
  });

  it.each([
    [1, 61],
    [5_000, 1_085],
  ])('that come at once from %i addresses get %i answers', (addresses, answers) => {
    const limit = new GuessLimit();
    const waits = Array.from({ length: 5_000 }, (_, index) => limit.waitMs(`${index % addresses}`, true, 0));
    expect(waits.filter((ms) => ms <= WAIT_MS_MAX)).toHaveLength(answers);
  });
});
