// Prints the tokens that late tasks of leader work see.
import { setImmediate as yieldToLoop } from 'node:timers/promises';

const { currentWork, runWork } = await import(
  new URL('../../libs/core/dist/leadership/current-work.js', import.meta.url).href
);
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

process.stdout.write(JSON.stringify([await tokenOfLateTask(1), await tokenOfLateTask(2)]));
