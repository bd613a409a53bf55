/** Creates the definition of a strategy whose settings come from options and the environment. */
import type { ClusterStrategy, Environment, StrategyDefinition } from '../backend/cluster-strategy.js';
import { SettingReader } from '../support/setting-reader.js';

/** `read` is called first. `create` is called only if the reader found no problems. */
export function defineStrategy<Settings>(
  name: string,
  read: (reader: SettingReader, env: Environment) => Settings,
  create: (settings: Settings, env: Environment) => ClusterStrategy,
): StrategyDefinition {
  const readerFor = (env: Environment): SettingReader => {
    const reader = new SettingReader(env);
    read(reader, env);
    return reader;
  };
  return {
    name,
    create: (env) => create(read(new SettingReader(env), env), env),
    problems: (env) => readerFor(env).problems,
    notes: (env) => readerFor(env).notes,
  };
}
