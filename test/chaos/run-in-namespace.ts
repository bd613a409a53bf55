/** The part that runs in the namespace of the clients: one history after the other until the time is over. */
import { mkdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { OptionError, type Options } from './command-line.js';
import { ACTS } from './deploys/acts.js';
import { runDeploys } from './deploys/run.js';
import type { Violation } from './history/history.js';
import type { Profile } from './history/records.js';
import type { Network } from './lab/network.js';
import { DISK_FAULTS } from './nemesis/disk-faults.js';
import { FAULT_NAMES, type FaultName } from './nemesis/faults.js';
import { draw, type PlanSettings } from './nemesis/plan.js';
import { runRound, type RoundSettings, type RunResult } from './round.js';
import { SCENARIOS } from './scenarios/index.js';
import { runScenario } from './scenarios/run.js';
import { buildMutant, mainOf } from './lab/build.js';
import { mutantOf, CHAOS_MUTANTS, type ChaosMutant } from './chaos-mutants.js';
import { now } from './until.js';

const ROOT = join(import.meta.dirname, '../../../..');
const MS_PER_MINUTE = 60_000;
const SEEDS = 2 ** 31;
const SHOWN_MAX = 8;

/** Shared by all runs. */
interface RunEnvironment {
  readonly network: Network;
  readonly main: string;
  readonly room: number;
  readonly out: string;
}

/** Names for the command line. */
export function list(): number {
  console.log(`faults: ${FAULT_NAMES.join(', ')}`);
  console.log(`acts: ${Object.keys(ACTS).join(', ')}`);
  for (const [name, { title }] of Object.entries(SCENARIOS)) console.log(`scenario ${name}: ${title}`);
  for (const [name, { fault }] of Object.entries(CHAOS_MUTANTS)) console.log(`mutant ${name}: ${fault}`);
  return 0;
}

export async function runInNamespace(network: Network, options: Options): Promise<number> {
  const settings: RunEnvironment = {
    network,
    main: mainOf(ROOT),
    room: Number(process.env['NEST_CLUSTER_ROOM'] ?? 1),
    out: options.out ?? join(ROOT, 'test-results/chaos'),
  };
  if (options.scenario !== undefined) return runScenarios(options.scenario, settings);
  if (options.mutant !== undefined) return checkMutants(options.mutant, options, settings);
  return runHistories(options, settings);
}

/** Runs builds without one rule until a checker reports a violation. Fails if none does. */
async function checkMutants(names: string, options: Options, surroundings: RunEnvironment): Promise<number> {
  const survivors: string[] = [];
  for (const [name, tooth] of named('mutant', names, CHAOS_MUTANTS)) {
    const build = buildMutant(ROOT, mutantOf(tooth));
    try {
      if (!(await isDetected(name, tooth, options, { ...surroundings, main: build.main })))
        survivors.push(name);
    } finally {
      build.remove();
    }
  }
  console.log(survivors.length === 0 ? 'all were detected' : `not detected: ${survivors.join(', ')}`);
  return survivors.length === 0 ? 0 : 1;
}

async function isDetected(
  name: string,
  { fault, rules, plan, seedsMax }: ChaosMutant,
  { seed = '1' }: Options,
  surroundings: RunEnvironment,
): Promise<boolean> {
  for (let at = 0; at < seedsMax; at++) {
    const drawn = draw(Number(seed) + at, plan);
    console.log(`${name} (${fault}), seed ${drawn.seed}: ${JSON.stringify(drawn.profile)}`);
    const result = await runRound(drawn, roundSettings(surroundings, `${name}-${drawn.seed}`));
    isBroken(result);
    if (result.violations.some(({ rule }) => rules.includes(rule))) return true;
  }
  return false;
}

/** The requested entries of a table, in the order of the table. */
function named<T>(what: string, names: string, table: Readonly<Record<string, T>>): [string, T][] {
  const chosen = names === 'all' ? Object.keys(table) : names.split(',');
  const unknown = chosen.filter((name) => table[name] === undefined);
  if (unknown.length > 0)
    throw new OptionError(`no ${what} ${unknown.join(', ')}; there is: ${Object.keys(table).join(', ')}`);
  return Object.entries(table).filter(([name]) => chosen.includes(name));
}

async function runHistories(options: Options, surroundings: RunEnvironment): Promise<number> {
  const seed = numberOf('seed', options.seed) ?? Math.floor(Math.random() * SEEDS);
  const end = now() + (numberOf('minutes', options.minutes) ?? 0) * MS_PER_MINUTE;
  const settings = planSettings(options);
  const failed: number[] = [];
  let played = 0;
  const acts = options.deploys === undefined ? undefined : named('act', options.deploys, ACTS);
  const holds = async (own: number): Promise<boolean> => {
    if (acts) return runDeploys(surroundings.network, ROOT, own, acts);
    const plan = draw(own, settings);
    console.log(`seed ${own}: ${JSON.stringify(plan.profile)}`);
    return !isBroken(await runRound(plan, roundSettings(surroundings, String(own))));
  };
  do {
    if (!(await holds(seed + played))) {
      failed.push(seed + played);
      console.log(` again: npm run chaos -- --seed ${seed + played}${again(options)}`);
    }
    played += 1;
  } while (now() < end);
  const which = failed.length > 0 ? `: ${failed.join(', ')}` : '';
  console.log(`${played} histories, ${failed.length} with violations${which}`);
  return failed.length > 0 ? 1 : 0;
}

async function runScenarios(names: string, surroundings: RunEnvironment): Promise<number> {
  const chosen = named('scenario', names, SCENARIOS);
  const failed: string[] = [];
  for (const [name, scenario] of chosen) {
    const { title, tries = 1 } = scenario;
    for (let attempt = 1; attempt <= tries && !failed.includes(name); attempt++) {
      console.log(`${name}, ${attempt} of ${tries}: ${title}`);
      if (isBroken(await runScenario(scenario, roundSettings(surroundings, `${name}-${attempt}`), attempt)))
        failed.push(name);
    }
  }
  console.log(`${chosen.length} scenarios, ${failed.length} with violations: ${failed.join(', ')}`);
  return failed.length > 0 ? 1 : 0;
}

function roundSettings({ network, main, room, out }: RunEnvironment, name: string): RoundSettings {
  const folder = join(out, name);
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  return { network, main, folder, room, print: console.log };
}

/** Keeps files of failed runs, and deletes the others. */
function isBroken({ violations, operations, entries, history }: RunResult): boolean {
  console.log(` ${operations} operations, ${entries} entries: ${violations.length} violations`);
  report(violations);
  if (violations.length > 0) console.log(` history: ${history}`);
  else rmSync(dirname(history), { recursive: true, force: true });
  return violations.length > 0;
}

export function report(violations: readonly Violation[]): void {
  const rules = new Map<string, Violation[]>();
  for (const violation of violations)
    rules.set(violation.rule, [...(rules.get(violation.rule) ?? []), violation]);
  for (const [rule, same] of rules) {
    for (const { what } of same.slice(0, SHOWN_MAX)) console.log(` ${rule}: ${what}`);
    if (same.length > SHOWN_MAX) console.log(` ${rule}: and ${same.length - SHOWN_MAX} more`);
  }
}

function planSettings({ nodes, phases, profile, faults, disk }: Options): PlanSettings {
  const chosen = faults?.split(',') ?? [];
  const unknown = chosen.filter((name) => !(FAULT_NAMES as readonly string[]).includes(name));
  if (unknown.length > 0)
    throw new OptionError(`no fault ${unknown.join(', ')}; there is: ${FAULT_NAMES.join(', ')}`);
  if (!disk && chosen.some((name) => name in DISK_FAULTS))
    throw new OptionError(`${Object.keys(DISK_FAULTS).join(', ')} need --disk`);
  return {
    hosts: numberOf('nodes', nodes),
    phases: numberOf('phases', phases),
    faults: chosen as FaultName[],
    profile: Object.fromEntries(
      [...(disk ? ['disk=on'] : []), ...(profile?.split(',') ?? [])].map((pair) => pair.split('=')),
    ) as Partial<Profile>,
  };
}

function numberOf(option: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const value = Number(text);
  if (!(value >= 0)) throw new OptionError(`--${option} must be a number, and is ${text}`);
  return value;
}

/** Options that affect the plan of a seed. */
function again({ nodes, phases, profile, faults, deploys, disk }: Options): string {
  return Object.entries({ nodes, phases, profile, faults, deploys })
    .flatMap(([name, value]) => (value === undefined ? [] : [` --${name} ${value}`]))
    .concat(disk ? [' --disk'] : [])
    .join('');
}
