import { CombinedRequests } from './combined-requests.js';

it('fails the full requests that wait behind a failure, but no later ones', async () => {
  const requests = new CombinedRequests<string, string>(
    async (items) => (items.includes('!') ? Promise.reject('failed') : items.join('')),
    2,
  );
  const ask = (...items: readonly string[]) =>
    Promise.all(items.map((item) => requests.request(item).catch(String)));
  expect(await ask('!', 'a', 'b', 'c', 'd')).toEqual(['failed', 'failed', 'failed', 'failed', 'd']);
  await ask('!');
  expect(await ask('a', 'a', 'b', 'c')).toEqual(['ab', 'ab', 'ab', 'c']);
});

it('takes callers until the turn of the request, and no longer', async () => {
  const turns: (() => void)[] = [];
  const requests = new CombinedRequests<string, string>(
    async (items) => items.join(''),
    Infinity,
    (send) => new Promise((resolve) => turns.push(() => resolve(send()))),
  );
  const answers: Promise<string>[] = [];
  for (const items of ['ab', 'c']) {
    for (const item of items) {
      answers.push(requests.request(item));
      await new Promise(setImmediate);
    }
    turns.shift()?.();
  }
  expect(await Promise.all(answers)).toEqual(['ab', 'ab', 'c']);
});
