// Replays seeds that once failed.
import { firstViolation } from './first-violation.js';
import {
  REGISTER_REGRESSION_SEEDS,
  REGRESSION_SEEDS,
  STORE_REGRESSION_SEEDS,
  type RegressionSeed,
} from './regression-seeds.js';

const replay = ({ seed, scenarios, minutes, nodes }: RegressionSeed, ...options: readonly string[]) =>
  firstViolation(
    '--from',
    `${seed}`,
    '--seeds',
    '1',
    ...options,
    ...(minutes ? ['--minutes', `${minutes}`] : []),
    ...(nodes ? ['--nodes', `${nodes}`] : []),
    ...(scenarios ? ['--scenarios', scenarios.join(',')] : []),
  );

describe('earlier failures', () => {
  it.each(REGRESSION_SEEDS)('seed $seed: $was', async (regression) => {
    expect(await replay(regression)).toBeNull();
  });

  it.each(REGISTER_REGRESSION_SEEDS)('registers, seed $seed: $was', async (regression) => {
    expect(await replay(regression, '--registers')).toBeNull();
  });

  it.each(STORE_REGRESSION_SEEDS)('store, seed $seed: $was', async (regression) => {
    const strict = regression.isStrict ? ['--strict'] : [];
    expect(await replay(regression, '--minutes', '2', '--store', ...strict)).toBeNull();
  });
});
