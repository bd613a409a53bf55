import { jest } from '@jest/globals';
import { seededRandom } from '@nest-cluster/protocol';

/** For specs without sockets whose code reads Node's own clocks: time jumps to the next timer, and no pause of the machine ends a lease. */
export function useFakeTimers(): void {
  beforeAll(() => {
    jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask'] });
    jest.setTimerTickMode({ mode: 'nextAsync' });
    jest.spyOn(Math, 'random').mockImplementation(seededRandom(1));
  });
  afterAll(() => {
    jest.restoreAllMocks();
    jest.useRealTimers();
  });
}
