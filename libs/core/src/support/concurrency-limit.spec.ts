import { ConcurrencyLimit } from './concurrency-limit.js';

it('starts requests in their order, and drops one at once that is aborted while it waits', async () => {
  const limit = new ConcurrencyLimit(1);
  const [kept, aborted] = [new AbortController(), new AbortController()];
  const started: string[] = [];
  const run = (name: string, { signal } = kept) => limit.run(async () => started.push(name), signal);
  let answer = (): void => undefined;
  const first = limit.run(() => new Promise<void>((resolve) => (answer = resolve)), kept.signal);
  const [dropped, ...others] = [run('a', aborted), run('b'), run('c')];
  aborted.abort(new Error('too late'));
  await expect(dropped).rejects.toThrow('too late');
  expect(started).toEqual([]);
  answer();
  await Promise.all([first, ...others]);
  expect(started).toEqual(['b', 'c']);
});
