import { ClusterError } from '@nest-cluster/protocol';
import { FailingCalls } from './failing-calls.js';
import type { ClusterWarnings } from './warnings.js';

it.each([
  [[20_000, 100], 1],
  [[100, 20_000], 1],
  [[20_000], 0],
  [[5_000, 100], 0],
])('N7: calls that fail together after %j ms raise %i warnings', (waits, count) => {
  const raise = jest.fn();
  const warnings = { raise, list: () => [] } as unknown as ClusterWarnings;
  const calls = new FailingCalls('requests', warnings, { mono: () => 100_000 });
  for (const ms of waits)
    calls.noteFailure(new ClusterError('CLUSTER_NODE_DOWN', 'it is down'), 100_000 - ms);
  expect(raise).toHaveBeenCalledTimes(count);
});
