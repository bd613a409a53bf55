import { StoreValue } from '../codecs/store-value.js';
import { NODE_RUNTIME } from '../support/runtime.js';
import { Updates } from './updates.js';

it('runs slow updates of one key in slices, each with its own result, and one that throws changes nothing (S18)', async () => {
  const state = { now: 0, turnAt: 0, longestMs: 0, value: StoreValue.of([], 1_000), revision: 1 };
  const updates = new Updates(
    () => ({
      current: async <Value>() => ({ value: state.value.copy() as Value, revision: state.revision }),
      write: async (_key, value) => ((state.value = value as StoreValue), ++state.revision),
    }),
    { admit: (_key, value) => StoreValue.of(value, 1_000), limits: { refused: () => undefined } as never },
    {
      wall: () => 0,
      mono: () => state.now,
      soon: (act) => NODE_RUNTIME.soon(() => ((state.turnAt = state.now), act())),
    },
  );
  const append =
    (at: number) =>
    (list: number[] = []) => {
      state.longestMs = Math.max(state.longestMs, (state.now += 8) - state.turnAt);
      list.push(at);
      if (at % 10 === 3) throw new Error('refused');
      return list;
    };
  const all = Array.from({ length: 120 }, (_, at) => at);
  const calls = all.map((at) =>
    updates.execute('list', append(at), { ttlMs: 0, keepsTtl: false }).catch(() => 'failed'),
  );
  const kept = all.filter((at) => at % 10 !== 3);
  expect(await Promise.all(calls)).toEqual(
    all.map((at) => (kept.includes(at) ? kept.filter((each) => each <= at) : 'failed')),
  );
  expect(state.value.copy()).toEqual(kept);
  expect(state.longestMs).toBeLessThan(40);
});
