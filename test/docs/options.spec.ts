/** The manual lists every option with its variable and its default in the code. */
import type { ClusterError } from '@nest-cluster/core';
import { DEFAULTS, resolveOptions } from '@nest-cluster/core/internal';
import { readPages } from './pages.js';

const rows = readPages('reference/options', 'internals/membership')
  .split('\n')
  .filter((line) => line.startsWith('| `'))
  .map((line) => line.split('|').map((cell) => cell.trim()));

const byOption = new Map(
  rows.map(([, option = '', variable = '', fallback = '']) => [option, { variable, fallback }]),
);

/**
 * All options with their variables. An environment with only invalid values makes the module report each of
 * them.
 */
function everyOption(): { option: string; variable: string }[] {
  const sane: Readonly<Record<string, string | undefined>> = {
    CLUSTER_STRATEGY: 'static',
    CLUSTER_SECRET_FILE: undefined,
    CLUSTER_ENGINE: undefined,
  };
  const env = new Proxy<Record<string, string>>(
    {},
    {
      get: (_, name) =>
        typeof name === 'string' && (name in sane || name.startsWith('CLUSTER_TLS')) ? sane[name] : ' ?!',
    },
  );
  try {
    resolveOptions({}, env);
  } catch (error) {
    const { message } = error as ClusterError;
    return [...message.matchAll(/^ {2}- (\S+): .*\((CLUSTER_[A-Z_]+)\)$/gm)]
      .map(([, option = '', variable = '']) => ({ option, variable }))
      .filter(({ option }) => !option.startsWith('static.'));
  }
  return [];
}

it('lists every option with a variable', () => {
  const options = everyOption();
  expect(options.length).toBeGreaterThan(30);
  for (const { option, variable } of options) {
    expect({ option, variable: byOption.get(`\`${option}\``)?.variable }).toEqual({
      option,
      variable: `\`${variable}\``,
    });
  }
});

it('has the defaults of the code', () => {
  const groups = { leadership: DEFAULTS.leadership, membership: DEFAULTS.membership, store: DEFAULTS.store };
  for (const [group, defaults] of Object.entries(groups)) {
    for (const [name, value] of Object.entries(defaults)) {
      expect({ name, fallback: byOption.get(`\`${group}.${name}\``)?.fallback }).toEqual({
        name,
        fallback: String(value),
      });
    }
  }
  const {
    discoveryIntervalMs,
    discoveryTimeoutMs,
    shutdownTimeoutMs,
    rebalanceAfterMs,
    recovery,
    minority,
    thread,
    cluster,
    strategy,
  } = DEFAULTS;
  const flat = {
    discoveryIntervalMs,
    discoveryTimeoutMs,
    shutdownTimeoutMs,
    rebalanceAfterMs,
    recovery,
    minority,
    thread,
    cluster: `the application's package name, else \`${cluster}\``,
    strategy,
  };
  for (const [name, value] of Object.entries(flat)) {
    expect({ name, fallback: byOption.get(`\`${name}\``)?.fallback }).toEqual({
      name,
      fallback: String(value),
    });
  }
});

it('explains every variable that the pages on deployment use', () => {
  const explained = readPages('reference/options', 'mesh/discovery', 'operate/dashboard');
  const recipes = readPages('deploy/platforms', 'deploy/platforms');
  const used = new Set(recipes.match(/CLUSTER_[A-Z_]+/g));
  // The recipes also name this warning, which is no variable.
  used.delete('CLUSTER_ENGINE_FAILED');
  expect(used.size).toBeGreaterThan(5);
  expect([...used].filter((variable) => !explained.includes(variable))).toEqual([]);
});
