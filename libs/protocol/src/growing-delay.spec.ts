import { growingDelay } from './growing-delay.js';

it('doubles a delay up to its limit', () => {
  expect([0, 1, 2, 3, 4].map((doublings) => growingDelay(50, doublings, 300))).toEqual([
    50, 100, 200, 300, 300,
  ]);
});

it('gives a number after any count of failures, also for a first delay of zero', () => {
  expect([growingDelay(50, 5_000, 300), growingDelay(0, 5_000, 300)]).toEqual([300, 0]);
});
