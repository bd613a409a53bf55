import { BatchQueue, type Queued } from './batch-queue.js';
import { yieldToLoop } from './in-slices.js';
import { NODE_RUNTIME } from './runtime.js';

function createQueue() {
  const log: string[] = [];
  let answer = Promise.withResolvers<void>();
  const queue: BatchQueue<Queued & { readonly key: string }> = new BatchQueue(
    () => Promise.resolve(),
    () => {
      const batch = queue.takeBatch(
        ({ key }) => key,
        (_, others) => others < 3,
      );
      log.push(batch.map(({ key }) => key).join(''));
      answer = Promise.withResolvers();
      return answer.promise;
    },
    { beginWait: () => void log.push('begin'), endWait: () => void log.push('end') },
  );
  const add = (key: string, signal = new AbortController().signal): void =>
    queue.add({ key, signal, reject: (reason) => void log.push(`${key} ${String(reason)}`) });
  const answerBatch = (): Promise<void> => {
    answer.resolve();
    return yieldToLoop(NODE_RUNTIME);
  };
  return { log, add, answerBatch };
}

it('sends one batch at a time, with the first request of each key that fits', async () => {
  const { log, add, answerBatch } = createQueue();
  for (const key of 'aabcd') add(key);
  await Promise.resolve();
  add('e');
  await yieldToLoop(NODE_RUNTIME);
  expect(log).toEqual(['begin', 'abc']);
  await answerBatch();
  await answerBatch();
  expect(log).toEqual(['begin', 'abc', 'ade', 'end']);
});

it('rejects a request that was aborted while it waited, and does not send it', async () => {
  const { log, add } = createQueue();
  const caller = new AbortController();
  add('a', caller.signal);
  add('b');
  caller.abort('gave up');
  await Promise.resolve();
  expect(log).toEqual(['begin', 'a gave up', 'b']);
});
