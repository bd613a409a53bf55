import { AsyncLocalStorage } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { currentWork, endWork, runWork } from './current-work.js';

const election = {};
const workOf = (token: number) => ({ token, signal: new AbortController().signal });
const tokenLater = () => nextTurn().then(() => currentWork(election)?.token);

it('keeps the storage on only while leader work runs', async () => {
  const disable = jest.spyOn(AsyncLocalStorage.prototype, 'disable');
  for (const round of [0, 1]) {
    const [short, long] = [workOf(1), workOf(2)];
    const tokens = [short, long].map((work) => runWork(election, work, tokenLater));
    endWork(short);
    expect(await Promise.all(tokens)).toEqual([undefined, 2]);
    expect(disable).toHaveBeenCalledTimes(round);
    endWork(long);
    expect(disable).toHaveBeenCalledTimes(round + 1);
  }
  disable.mockRestore();
});
