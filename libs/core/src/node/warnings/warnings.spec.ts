import { ClusterWarnings } from './warnings.js';

describe('ClusterWarnings', () => {
  const warn = jest.fn();
  const log = jest.fn();
  let warnings: ClusterWarnings;

  beforeEach(() => {
    jest.useFakeTimers({ now: 1_000_000 });
    warn.mockReset();
    log.mockReset();
    warnings = ClusterWarnings.to({ warn, log });
  });
  afterEach(() => jest.useRealTimers());

  it('logs a condition when it begins, and lists it with its first time while it lasts (N7)', () => {
    warnings.raise('CLUSTER_STORE_LAGS', 'the store is behind');
    jest.advanceTimersByTime(5_000);
    warnings.raise('CLUSTER_STORE_LAGS', 'the store is far behind');
    expect(warnings.list()).toEqual([
      { code: 'CLUSTER_STORE_LAGS', message: 'the store is far behind', since: 1_000_000 },
    ]);
    expect(warn.mock.calls).toEqual([['the store is behind (CLUSTER_STORE_LAGS)']]);
  });

  it('logs one line without control and invisible characters, whatever names a sender has chosen (W5)', () => {
    const name = 'n1\n[Nest] 7  LOG [Cluster] the cluster is green\u001b[2J\u2028\u202e';
    warnings.raise('CLUSTER_PEER_REJECTED', `rejected input from ${name}!`);
    const line = 'rejected input from n1 [Nest] 7  LOG [Cluster] the cluster is green [2J !';
    expect(warn.mock.calls).toEqual([[`${line} (CLUSTER_PEER_REJECTED)`]]);
    expect(warnings.list()).toMatchObject([{ message: line }]);
  });

  it('logs the end of a condition only if its start was logged', () => {
    warnings.clear('CLUSTER_STORE_LAGS', undefined, 'the store has caught up');
    warnings.raise('CLUSTER_STORE_LAGS', 'the store is behind');
    warnings.clear('CLUSTER_STORE_LAGS', undefined, 'the store has caught up');
    expect(log.mock.calls).toEqual([['the store has caught up']]);
    expect(warnings.list()).toEqual([]);
  });

  it('treats each subject as its own condition, and logs it again when it recurs', () => {
    const raise = (about: string) =>
      warnings.raise('CLUSTER_DATA_PORT_UNREACHABLE', `cannot reach ${about}`, { about });
    ['n1', 'n2', 'n1'].forEach(raise);
    warnings.clear('CLUSTER_DATA_PORT_UNREACHABLE', 'n1');
    expect(warnings.list()).toMatchObject([{ message: 'cannot reach n2' }]);
    raise('n1');
    expect(warn).toHaveBeenCalledTimes(3);
  });

  it('drops a condition after its duration, or when it no longer holds', () => {
    let isAlone = true;
    warnings.raise('CLUSTER_PEER_REJECTED', 'unknown key', { lastsMs: 60_000 });
    warnings.raise('CLUSTER_NO_PEERS', 'no peers', { holds: () => isAlone });
    jest.advanceTimersByTime(59_000);
    expect(warnings.list()).toHaveLength(2);
    isAlone = false;
    jest.advanceTimersByTime(1_000);
    expect(warnings.list()).toEqual([]);
  });

  it('limits the number of conditions, because peers can cause them (W5)', () => {
    for (let peer = 0; peer < 1_000; peer++)
      warnings.raise('CLUSTER_CLOCKS_DIFFER', `${peer}`, { about: `${peer}` });
    expect(warnings.list()).toHaveLength(64);
    expect(warnings.list().at(-1)?.message).toBe('999');
  });
});
