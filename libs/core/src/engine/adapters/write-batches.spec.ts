import type { StoreEngineWrite } from '../../backend/store-engine.js';
import { WriteBatches } from './write-batches.js';

const write = (key: string, length = 1): StoreEngineWrite => ({
  key,
  bytes: Buffer.alloc(length),
  expected: 'absent',
});

function batches(inTurn?: (send: () => Promise<void>) => Promise<void>) {
  const sent: string[] = [];
  const queue = new WriteBatches(async (writes) => {
    const keys = writes.map(({ key }) => key).join('');
    sent.push(keys);
    if (keys.includes('x')) throw new Error('refused');
    return writes.map(() => ({ type: 'written', revision: sent.length }));
  }, inTurn);
  return { sent, queue };
}

describe('batches of writes', () => {
  const { signal } = new AbortController();

  it('contain all writes that wait, in their order, up to a limit', async () => {
    const { sent, queue } = batches();
    const large = write('c', 2_000_000);
    const results = [write('a'), write('b'), large, write('d')].map((each) => queue.write(each, signal));
    expect(await Promise.all(results)).toEqual(
      [1, 1, 2, 3].map((revision) => ({ type: 'written', revision })),
    );
    expect(sent).toEqual(['ab', 'c', 'd']);
  });

  it('leave out writes that were aborted, and continue after a failure', async () => {
    const { sent, queue } = batches();
    const aborted = queue.write(write('a'), AbortSignal.abort(new Error('too late')));
    const failed = queue.write(write('x'), signal);
    await expect(aborted).rejects.toThrow('too late');
    await expect(failed).rejects.toThrow('refused');
    await queue.write(write('b'), signal);
    expect(sent).toEqual(['x', 'b']);
  });

  it('take writes until their turn, and essential ones first', async () => {
    const { sent, queue } = batches((send) => {
      void queue.write({ ...write('b'), isEssential: true }, signal);
      return send();
    });
    await queue.write(write('a'), signal);
    expect(sent).toEqual(['ba']);
  });

  it('contain one write of each key, and the next one follows', async () => {
    const { sent, queue } = batches();
    await Promise.all([write('a'), write('a'), write('b')].map((each) => queue.write(each, signal)));
    expect(sent).toEqual(['ab', 'a']);
  });
});
