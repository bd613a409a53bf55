/**
 * A run of one seed: settings, then one scenario after the other. Each has faults, a recovery, and checks
 * with time limits.
 */
import type { Scenario } from './scenario.js';
import { SCENARIOS } from './scenarios/index.js';
import type { Violation } from './checker.js';
import { installCheckers } from './checkers/index.js';
import type { Convergence } from './checkers/index.js';
import { heal } from './faults.js';
import { settingsOf } from './settings.js';
import type { SettingsOverrides, Settings } from './settings.js';
import type { EphemeralImplementation } from './ephemeral/ephemeral-implementation.js';
import { installEphemeral } from './ephemeral/ephemeral-run.js';
import type { StoreImplementation } from './store/store-implementation.js';
import type { RegisterImplementation } from './registers/register-implementation.js';
import { installRegisters } from './registers/register-run.js';
import { installStore } from './store/store-run.js';
import type { StoreRun } from './store/store-run.js';
import { Trace } from './trace.js';
import { World } from './world.js';
import type { Implementation } from './world.js';
import { stackOf } from '@nest-cluster/core/internal';
import { BusRun } from './bus/bus-run.js';
import type { BusImplementation } from './bus/bus-node.js';

/** Result of a run. */
export interface Report {
  /** The seed. */
  readonly seed: number;
  /** The first broken rule, if there is one. */
  readonly violation: Violation | undefined;
  /** Number of sent frames. */
  readonly frames: number;
  /** Number of scenarios. */
  readonly scenarios: number;
  /** Longest time from a recovery to convergence, in milliseconds. */
  readonly healedMs: number;
}

/** Options of a run. */
export interface RunOptions extends SettingsOverrides {
  /** Receives the settings and then the trace, line by line. Default: no output. */
  readonly print?: (line: string) => void;
  /** Includes all messages in the trace. Default: false. */
  readonly showsMessages?: boolean;
  /** Adds a store to every node. Default: none. */
  readonly store?: StoreImplementation | undefined;
  /** Uses combined faults, and checkers without exceptions. Default false. */
  readonly strict?: boolean;
  /** Gives every node a disk. Default: false. */
  readonly disk?: boolean;
  /** Adds ephemeral entries to every node. Cannot be combined with a store. Default: none. */
  readonly ephemeral?: EphemeralImplementation | undefined;
  /** Adds registers to every node. Cannot be combined with a store or ephemeral entries. Default: none. */
  readonly registers?: RegisterImplementation | undefined;
}

const MINUTE_MS = 60_000;
const QUIET_MS = 3_000;

/** Runs one seed until it ends or a rule is broken. */
export function runSeed(seed: number, implementation: Implementation, options: RunOptions = {}): Report {
  const { world, endMs, isBroken, report } = prepare(seed, implementation, options);
  try {
    world.scheduler.run(endMs, isBroken);
  } catch (error) {
    world.violate('throws', stackOf(error) ?? String(error));
  }
  return report();
}

/** Like `runSeed`, with the bus on every node. */
export async function runBus(
  seed: number,
  implementation: Implementation,
  options: RunOptions,
  bus: BusImplementation,
): Promise<Report> {
  const { world, endMs, isBroken, report } = prepare(seed, implementation, options, bus);
  await world.scheduler
    .runWithPromises(endMs, isBroken)
    .catch((error: unknown) => world.violate('throws', stackOf(error) ?? String(error)));
  return report();
}

interface Prepared {
  readonly world: World;
  readonly endMs: number;
  readonly isBroken: () => boolean;
  readonly report: () => Report;
}

function prepare(
  seed: number,
  implementation: Implementation,
  options: RunOptions,
  bus?: BusImplementation,
): Prepared {
  const { print, showsMessages } = options;
  const settings = settingsOf(seed, options);
  print?.(`seed ${seed}`);
  print?.(`settings ${JSON.stringify(settings)}`);
  const world = new World(settings, implementation, print && new Trace(print, showsMessages));
  const convergence = installCheckers(world);
  const isWhole = (): boolean => convergence.isReached;
  const store = bus ? new BusRun(world, bus) : install(world, options, isWhole);
  const director = direct(world, convergence, chooseFrom(settings, store), store);
  let scenarios = 0;
  const next = (): void => {
    const wait = director.next();
    if (wait.value !== undefined) scenarios = wait.value.scenarios;
    if (!wait.done) world.scheduler.in(wait.value.ms, next);
  };
  world.scheduler.at(0, next);
  const report = (): Report => ({
    seed,
    violation: world.violation,
    frames: world.network.frames,
    scenarios,
    healedMs: Math.max(convergence.longestMs, store?.longestMs ?? 0),
  });
  return {
    world,
    endMs: settings.minutes * MINUTE_MS,
    isBroken: () => world.violation !== undefined,
    report,
  };
}

/** Adds entries to every node. */
function install(
  world: World,
  { store, strict = false, disk = false, ephemeral, registers }: RunOptions,
  isWhole: () => boolean,
): StoreRun | undefined {
  if (registers) return installRegisters(world, registers);
  if (ephemeral) return installEphemeral(world, ephemeral, isWhole);
  return store && installStore(world, store, isWhole, strict, disk);
}

function chooseFrom({ scenarios }: Settings, store: StoreRun | undefined): readonly Scenario[] {
  const all = store
    ? [...SCENARIOS.filter((scenario) => store.applies(scenario)), ...store.scenarios]
    : SCENARIOS;
  if (!scenarios) return all;
  return all
    .filter(({ name }) => scenarios.includes(name))
    .map((scenario) => ({ ...scenario, weight: scenario.weight || 1 }));
}

/** Starts all processes, then runs scenarios until the end of the time. */
function* direct(
  world: World,
  convergence: Convergence,
  scenarios: readonly Scenario[],
  store: StoreRun | undefined,
): Generator<{ ms: number; scenarios: number }, undefined, void> {
  const spreadMs = world.random() < 0.5 ? 100 : 5_000;
  for (let index = 0; index < world.settings.nodes; index++) {
    world.start(index);
    yield { ms: (world.random() * spreadMs) / world.settings.nodes, scenarios: 0 };
  }
  heal(world);
  for (let played = 0; ; played++) {
    while (!convergence.isReached || store?.isReached === false) yield { ms: 100, scenarios: played };
    yield { ms: QUIET_MS + world.random() * 3 * world.settings.leadership.leaseMs, scenarios: played };
    const scenario = draw(scenarios, world);
    if (!scenario) continue;
    world.trace?.fault(world.scheduler.now, `scenario: ${scenario.name}`);
    store?.begin();
    for (const ms of scenario.run(world)) yield { ms, scenarios: played };
    heal(world);
  }
}

function draw(scenarios: readonly Scenario[], world: World): Scenario | undefined {
  const suited = scenarios.filter((scenario) => scenario.applies?.(world) ?? true);
  let rest = world.random() * suited.reduce((sum, { weight }) => sum + weight, 0);
  return suited.find(({ weight }) => (rest -= weight) < 0);
}
