import { Readable } from 'node:stream';
import { leaseSignal } from './lease-signal.js';

/** No timer has noticed the end yet, as after a pause of the process. */
function createEndedLease() {
  const controller = new AbortController();
  const review = jest.fn(() => controller.abort(new Error('lost')));
  return { controller, review, signal: leaseSignal(controller, review) };
}

describe('L9: the signal of an ended lease', () => {
  it('aborts when it is combined', () => {
    const { signal } = createEndedLease();
    expect(AbortSignal.any([new AbortController().signal, signal]).reason).toEqual(new Error('lost'));
  });

  it('C20: counts as read when it is combined after its abort', () => {
    const { controller, review, signal } = createEndedLease();
    controller.abort();
    expect(review).not.toHaveBeenCalled();
    AbortSignal.any([signal]);
    expect(review).toHaveBeenCalled();
  });

  it('stops the operators of a stream', async () => {
    const { signal } = createEndedLease();
    const write = jest.fn();
    await expect(Readable.from([1]).forEach(write, { signal })).rejects.toMatchObject({ name: 'AbortError' });
    expect(write).not.toHaveBeenCalled();
  });

  it('reaches a new listener', () => {
    const { review, signal } = createEndedLease();
    const listener = jest.fn();
    signal.addEventListener('abort', listener);
    review();
    expect(listener).toHaveBeenCalledTimes(1);
  });

  it('does not count as read when a listener is removed', () => {
    const { review, signal } = createEndedLease();
    const listener = jest.fn();
    signal.addEventListener('abort', listener);
    signal.removeEventListener('abort', listener);
    expect(review).not.toHaveBeenCalled();
  });
});
