import { HaltingClock, History, PRODUCT, runSeed } from './index.js';

let mockLoads: number | undefined;
jest.mock('./simulator/world.js', () => {
  mockLoads = 1;
  return jest.requireActual('./simulator/world.js');
});

it('loads the simulator at the first use of a released name, which then works like the real one', async () => {
  expect(mockLoads).toBeUndefined();
  const copy = { ...PRODUCT };
  expect(mockLoads).toBe(1);
  const real = await import('./simulator/index.js');
  expect(copy).toEqual(real.PRODUCT);
  expect(runSeed(1, PRODUCT, { minutes: 0.1 })).toEqual(real.runSeed(1, real.PRODUCT, { minutes: 0.1 }));
  class OwnClock extends HaltingClock {}
  const clock = new OwnClock(0, 0, () => 0, 1);
  for (const type of [OwnClock, HaltingClock, real.HaltingClock]) expect(clock).toBeInstanceOf(type);
  expect(clock).not.toBeInstanceOf(History);
});
