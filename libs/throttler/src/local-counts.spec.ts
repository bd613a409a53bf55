import { CLIENTS_MAX, LocalCounts } from './local-counts.js';

it('keeps a count as long as it matters, and forgets the oldest ones in a flood', () => {
  const counts = new LocalCounts();
  const count = { hits: [], windowEnd: 10, blockedUntil: 50 };
  for (let client = 0; client <= CLIENTS_MAX; client++) counts.set(String(client), count, 10, 0);
  expect(counts.get('0', 0)).toBeUndefined();
  expect(counts.get(String(CLIENTS_MAX), 49)).toBe(count);
  expect(counts.get(String(CLIENTS_MAX), 50)).toBeUndefined();
});
