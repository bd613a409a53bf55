import { BACKGROUND_RUNTIME } from './runtime.js';
import { RequestTimeouts } from './request-timeouts.js';

describe('RequestTimeouts', () => {
  let timeouts: RequestTimeouts;

  beforeEach(() => {
    jest.useFakeTimers();
    timeouts = new RequestTimeouts(1_000, 'redis', BACKGROUND_RUNTIME);
  });
  afterEach(() => void jest.useRealTimers());

  it('rejects and aborts requests in their order, never early and at most 1 % late', async () => {
    const ended: { index: number; ms: number; error: string; isAborted: boolean | undefined }[] = [];
    for (let index = 0; index < 400; index++) {
      const since = Date.now();
      let own: AbortSignal | undefined;
      timeouts
        .within((signal) => new Promise(() => (own = signal)))
        .catch(({ message: error }: Error) =>
          ended.push({ index, ms: Date.now() - since, error, isAborted: own?.aborted }),
        );
      if (index > 300) await jest.advanceTimersByTimeAsync(3);
    }
    await jest.advanceTimersByTimeAsync(2_000);
    const error = 'redis did not answer within 1000 ms';
    expect(ended).toMatchObject(
      Array.from({ length: 400 }, (_, index) => ({ index, error, isAborted: true })),
    );
    expect(ended.filter(({ ms }) => ms < 1_000 || ms > 1_010)).toEqual([]);
  });

  it('keeps one timer after requests that succeeded or failed, and none after `close`', async () => {
    const refuse = (): never => {
      throw new Error('refused');
    };
    for (let index = 0; index < 20; index++) {
      expect(await timeouts.within(async () => index)).toBe(index);
      await expect(timeouts.within(refuse)).rejects.toThrow('refused');
      jest.advanceTimersByTime(7);
    }
    // Frequent requests also share the pulse of the clock, which ends by itself.
    jest.advanceTimersByTime(50);
    expect(jest.getTimerCount()).toBe(1);
    for (let index = 0; index < 2; index++) await timeouts.within(async () => index);
    timeouts.close(new Error('closed'));
    expect(jest.getTimerCount()).toBe(0);
  });

  it('rejects pending and later requests at `close` (N6)', async () => {
    const ask = () => timeouts.within(() => new Promise(() => undefined)).catch(String);
    const results = Array.from({ length: 300 }, ask);
    timeouts.close(new Error('closed'));
    expect(new Set(await Promise.all([...results, ask()]))).toEqual(new Set(['Error: closed']));
  });
});
