import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { until } from '../../ports/until.fixture.js';
import { currentWork, runWork } from './current-work.js';

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;
const election = {};

/** Work that ends at once, and leaves a task behind. The task reads its token after some collections. */
async function tokenOfLateTask(token: number): Promise<number | undefined> {
  let seen: number | undefined;
  let resume = (): void => undefined;
  const paused = new Promise<void>((resolve) => (resume = resolve));
  runWork(election, { token, signal: new AbortController().signal }, () => {
    void paused.then(() => (seen = currentWork(election)?.token));
  });
  for (let round = 0; round < 3; round++) await yieldToLoop().then(() => collect());
  resume();
  await yieldToLoop();
  return seen;
}

it('L3: switches the storage off only when no task of leader work is left', async () => {
  const disable = jest.spyOn(AsyncLocalStorage.prototype, 'disable');
  expect(await tokenOfLateTask(1)).toBe(1);
  // The next work begins between the collection and its report.
  collect();
  expect(await tokenOfLateTask(2)).toBe(2);
  disable.mockClear();
  await until(() => {
    collect();
    return disable.mock.calls.length > 0;
  }, 'the storage is off');
  expect(await tokenOfLateTask(3)).toBe(3);
  disable.mockRestore();
});
