import { repeatOnConflict } from './repeat-on-conflict.js';

it.each([
  ['ends with the write that succeeds', 3, { type: 'done', register: 4 }, [1, 2, 3]],
  ['ends with a conflict after the last attempt', 2, { type: 'conflict', register: 3 }, [1, 2]],
])('begins again from what is stored, and %s', async (_, attemptsMax, result, bases) => {
  const seen: number[] = [];
  const last = await repeatOnConflict(attemptsMax, 1, async (stored) => {
    seen.push(stored);
    return { type: stored < 3 ? 'conflict' : 'done', register: stored + 1 };
  });
  expect([last, seen]).toEqual([result, bases]);
});

it('ends without a result if a conflict leaves nothing to write', async () => {
  const conflict = Promise.resolve({ type: 'conflict', register: 2 } as const);
  expect(
    await repeatOnConflict<number>(5, 1, (stored) => (stored === 1 ? conflict : undefined)),
  ).toBeUndefined();
});
