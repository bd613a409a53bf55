import { BACKGROUND_RUNTIME } from '@nest-cluster/core/engine';
import { TIMEOUT_MS } from './errors.js';
import { Session } from './session.js';

describe('the deadline of a statement', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  it('ends the session only if the server is silent', async () => {
    const destroy = jest.fn();
    const query = (text: string) =>
      text.endsWith('silent') ? new Promise<never>(() => undefined) : Promise.resolve({ rows: [] });
    const session = new Session(() => ({ connect: async () => 1, query, destroy }), 0);
    await session.query('answered');
    jest.advanceTimersByTime(TIMEOUT_MS);

    const silent = session.query('silent');
    jest.advanceTimersByTime(TIMEOUT_MS - 1);
    expect(destroy).not.toHaveBeenCalled();
    jest.advanceTimersByTime(1);
    await expect(silent).rejects.toMatchObject({
      code: 'CONNECTION',
      message: 'PostgreSQL did not answer within 5000 ms',
    });
    expect(destroy).toHaveBeenCalledTimes(1);
  });

  it('leaves out the time in which the event loop was blocked (C10)', async () => {
    const destroy = jest.fn();
    let answer = (_result: unknown): void => undefined;
    const query = () => new Promise((resolve) => (answer = resolve));
    const session = new Session(() => ({ connect: async () => 1, query, destroy }), 0);
    const statement = session.query('answered during the block');
    const wokeAt = BACKGROUND_RUNTIME.mono() + 60_000;
    // The fake timers know no block, so the overdue ones fire in their order while the clock stands.
    const blocked = jest.spyOn(BACKGROUND_RUNTIME, 'mono').mockReturnValue(wokeAt);
    jest.advanceTimersByTime(TIMEOUT_MS);
    blocked.mockRestore();
    answer({ rows: [] });
    await expect(statement).resolves.toEqual([]);
    expect(destroy).not.toHaveBeenCalled();
  });
});
