import { findWorseInStory, findWorseTotals, type Pair } from './compare.js';
import type { Measure } from './measures.js';

const pairOf = (unit: Measure['unit'], former: number, current: number): Pair => [
  { work: { unit, samples: [former] } },
  { work: { unit, samples: [current] } },
];
const LATE_SUCCESS: Pair = [
  { work: { unit: 'msToSuccess', samples: [200] } },
  { work: { unit: 'msToSuccess', samples: [60_000, 200] } },
];

describe('a story', () => {
  it.each([
    ['one more failure', pairOf('share', 0, 1), 1],
    ['a much longer wait', pairOf('ms', 70, 10_200), 1],
    ['a slightly longer wait', pairOf('ms', 10_000, 12_000), 0],
    ['a late success of work that failed before', LATE_SUCCESS, 0],
    ['fewer failures', pairOf('share', 1, 0), 0],
  ])('is judged by %s in each take', async (_what, pair, count) => {
    expect(await findWorseInStory(pair, () => Promise.resolve(pair))).toHaveLength(count);
  });

  it('is no regression if another take is as good as before', async () => {
    expect(
      await findWorseInStory(pairOf('share', 0, 1), () => Promise.resolve(pairOf('share', 1, 1))),
    ).toEqual([]);
  });
});

it('the totals show failures that have become more likely, and not those that have moved to other stories', () => {
  const storiesWith = (every: number) =>
    Array.from({ length: 200 }, (_, at) => pairOf('share', Number(at % 10 === 0), Number(at % every === 1)));
  expect(findWorseTotals(storiesWith(8))).toEqual([]);
  expect(findWorseTotals(storiesWith(2))).toEqual(['work: 10.0 % before, 50.0 % now, in 200 days']);
});
