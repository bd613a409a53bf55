import { NODE_RUNTIME } from './runtime.js';
import { LoopBudget } from './loop-budget.js';

it('holds results back after a long turn, and keeps their order', async () => {
  let now = 0;
  const seen: unknown[] = [];
  const note = (value: unknown) => void seen.push(value);
  const budget = new LoopBudget({ ...NODE_RUNTIME, mono: () => now });
  setImmediate(note, 'turn');
  await budget.spend(Promise.resolve(1)).then(note);
  await budget.spend(Promise.resolve(2)).then(note);
  now = 100;
  const error = new Error('refused');
  await Promise.all([
    budget.spend(Promise.reject(error)).catch(note),
    budget.spend(Promise.resolve(3)).then(note),
  ]);
  setImmediate(note, 'next turn');
  await budget.spend(Promise.resolve(4)).then(note);
  expect(seen).toEqual([1, 2, 'turn', error, 3, 4]);
});
