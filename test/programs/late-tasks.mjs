// Prints the tokens that late tasks of leader work see, and whether the storage of that work is switched off between them.
import { AsyncLocalStorage } from 'node:async_hooks';
import { mock } from 'node:test';
import { setImmediate as yieldToLoop } from 'node:timers/promises';

const { currentWork, runWork } = await import(
  new URL('../../libs/core/dist/nest/leadership/current-work.js', import.meta.url).href
);
const COLLECTIONS_MAX = 100;
const election = {};
const collect = () => globalThis.gc();

/** Work that ends at once, and leaves a task behind. The task reads its token after some collections. */
async function tokenOfLateTask(token) {
  let seen, resume;
  const paused = new Promise((resolve) => (resume = resolve));
  runWork(election, { token, signal: new AbortController().signal }, () => {
    void paused.then(() => (seen = currentWork(election)?.token));
  });
  for (let round = 0; round < 3; round++) await yieldToLoop().then(collect);
  resume();
  await yieldToLoop();
  return seen;
}

const tokens = [await tokenOfLateTask(1)];
// The next work begins between the collection and its report.
collect();
tokens.push(await tokenOfLateTask(2));
const disable = mock.method(AsyncLocalStorage.prototype, 'disable').mock;
for (let round = 0; round < COLLECTIONS_MAX && disable.callCount() === 0; round++)
  await yieldToLoop().then(collect);
const wasOff = disable.callCount() > 0;
tokens.push(await tokenOfLateTask(3));
process.stdout.write(JSON.stringify({ tokens, wasOff }));
