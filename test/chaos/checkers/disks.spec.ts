import { ALL, HistoryBuilder } from '../history/history-builder.fixture.js';

const RESTARTED = ['1.2', '2.2', '3.2'];

function restartAll(history: HistoryBuilder): HistoryBuilder {
  for (const host of [1, 2, 3]) history.end(host, 10).begin(host, 11, 2);
  return history.settle(20, RESTARTED, {});
}

it.each([
  [{}, 0],
  [{ disk: 'on' }, 1],
] as const)('a stop of all nodes with %j makes each loss %d violations (R1, R3)', (profile, count) => {
  const before = new HistoryBuilder(profile)
    .write('1.1', 'a', 'v1', 2)
    .counted('1.1', 'n', 1)
    .tick('1.1', 2_000, 'began', 2);
  const history = restartAll(before).counted('1.2', 'n', 1).tick('1.2', 22_000, 'began', 22);
  for (const checker of ['s2', 'k1', 'r3', 'c1']) expect(history.by(checker)).toHaveLength(count);
});

it('the end of a history excuses no lost count (K1)', () => {
  const history = new HistoryBuilder().counted('1.1', 'n', 1).counted('2.1', 'n', 1).settle(20, ALL, {});
  expect(history.end(1, 21).end(2, 21).end(3, 21).by('k1')).toHaveLength(1);
});
