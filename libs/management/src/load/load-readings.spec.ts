import { latencyOf } from './load-readings.js';

describe('latencyOf', () => {
  const latest = Array.from({ length: 100 }, (_, index) => (index + 1) / 1_000);

  it('returns the median and the 99th percentile of the new writes', () => {
    expect(latencyOf({ count: 100, latest }, 0)).toEqual({ p50: 50, p99: 99 });
    expect(latencyOf({ count: 100, latest }, 99)).toEqual({ p50: 100, p99: 100 });
  });

  it('returns null without a new write', () => {
    expect(latencyOf({ count: 100, latest }, 100)).toBeNull();
  });

  it('takes all writes as new after the node has joined again', () => {
    expect(latencyOf({ count: 2, latest: [0.001, 0.002] }, 100)).toEqual({ p50: 1, p99: 2 });
  });
});
