import { getEventListeners } from 'node:events';
import { orAborted, untilAborted, withAnySignal, withOwnSignal } from './abort.js';

describe('withAnySignal', () => {
  const reasonOf = (signal: AbortSignal): Promise<unknown> =>
    new Promise((resolve) => {
      if (signal.aborted) resolve(signal.reason);
      signal.addEventListener('abort', () => resolve(signal.reason));
    });

  it.each([0, 1])('aborts with any of its signals, before or during the work', async (which) => {
    const controllers = [new AbortController(), new AbortController()];
    const signals = controllers.map(({ signal }) => signal);
    const work = withAnySignal(signals, reasonOf);
    controllers[which]?.abort('enough');
    expect(await work).toBe('enough');
    expect(await withAnySignal(signals, reasonOf)).toBe('enough');
  });

  it('removes its listeners, whatever the result of the work', async () => {
    const { signal } = new AbortController();
    await withAnySignal([signal], () => Promise.resolve());
    await expect(withAnySignal([signal], () => Promise.reject(new Error('no')))).rejects.toThrow('no');
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });
});

it('a signal of its own aborts when the work has ended, or with its parent', async () => {
  const parent = new AbortController();
  const signal = await withOwnSignal(parent.signal, async (own) => own);
  expect([signal.aborted, getEventListeners(parent.signal, 'abort')]).toEqual([true, []]);
  const aborted = withOwnSignal(
    parent.signal,
    (own) => new Promise((resolve) => own.addEventListener('abort', () => resolve(own.reason))),
  );
  parent.abort('enough');
  expect(await aborted).toBe('enough');
});

describe('work that may be aborted', () => {
  const never = new Promise<never>(() => undefined);

  it('settles like the work, and leaves no listener', async () => {
    const { signal } = new AbortController();
    expect([
      await orAborted(Promise.resolve(1), signal),
      await untilAborted(Promise.resolve(2), signal),
    ]).toEqual([1, 2]);
    await expect(untilAborted(Promise.reject(new Error('no')), signal)).rejects.toThrow('no');
    expect(getEventListeners(signal, 'abort')).toEqual([]);
  });

  it('ends with the signal, also if it has aborted before', async () => {
    const aborted = AbortSignal.abort(new Error('enough'));
    await expect(orAborted(never, aborted)).rejects.toThrow('enough');
    expect(await untilAborted(never, aborted)).toBeUndefined();
  });
});
