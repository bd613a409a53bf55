/** Turns command line arguments into runs. */
import type { Arguments } from './arguments.js';
import { busFrom, engineFrom, implementationFrom } from './product.js';
import type { FullImplementation } from './product.js';
import { runBus, runSeed } from './run.js';
import type { Report, RunOptions } from './run.js';
import { runDeploys } from './deploys/deploy-run.js';
import { runEngine } from './engine/engine-run.js';

/** Runs one seed. `output` has the options that decide what is printed. */
export type Run = (
  seed: number,
  output?: Pick<RunOptions, 'print' | 'showsMessages'>,
) => Report | Promise<Report>;

/** Loads the build of the protocol that the arguments name. */
export async function prepareRuns(asked: Arguments): Promise<Run> {
  const implementation = await implementationFrom(asked.protocol);
  const { minutes, nodes, size, leaseMs, scenarios, listed, owners, disk } = asked;
  const options = {
    minutes,
    nodes,
    size,
    leaseMs,
    scenarios,
    listed,
    owners,
    disk,
    ...entriesOf(asked, implementation),
  };
  if (asked.engine) {
    const build = await engineFrom(asked.protocol);
    return (seed, output) => runEngine(seed, build, { ...options, ...output });
  }
  if (asked.bus) {
    const bus = await busFrom(asked.protocol);
    return (seed, output) => runBus(seed, implementation, { ...options, ...output }, bus);
  }
  if (asked.deploys) return (seed, output) => runDeploys(seed, implementation, { ...options, ...output });
  return (seed, output) => runSeed(seed, implementation, { ...options, ...output });
}

/** Entries of the nodes. */
function entriesOf(
  { store, strict, ephemeral, registers }: Arguments,
  implementation: FullImplementation,
): Partial<RunOptions> {
  if (registers) return { registers: implementation.registers };
  if (ephemeral) return { ephemeral: implementation.ephemeral };
  return store ? { store: implementation.store, strict } : {};
}
