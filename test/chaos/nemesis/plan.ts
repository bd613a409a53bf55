/** The schedule of faults, derived from the seed. */
import type { Profile } from '../history/records.js';
import { Random } from '../random.js';
import { DISK_FAULTS } from './disk-faults.js';
import { FAULTS, FAULT_NAMES, faultOf, type FaultName } from './faults.js';

/** One fault in a phase. Times are relative to the start of the phase, in milliseconds. */
export interface PlannedFault {
  readonly fault: FaultName;
  readonly atMs: number;
  readonly lastsMs: number;
  readonly seed: number;
}

export interface Plan {
  readonly seed: number;
  readonly profile: Profile;
  /** After each phase all faults end, and the nodes are compared. */
  readonly phases: readonly (readonly PlannedFault[])[];
  readonly clients: number;
}

export interface PlanSettings {
  readonly hosts: number | undefined;
  readonly phases: number | undefined;
  /** Allowed faults; all if empty. */
  readonly faults: readonly FaultName[];
  readonly profile: Partial<Profile>;
  /** The duration of each fault. Default: drawn. */
  readonly lastsMs?: number;
}

const HOSTS = [3, 5] as const;
const PHASES = [2, 3] as const;
const FAULTS_MAX = 3;
const APART_MS = 6_000;
/** An engine has no voters and no partitions to resolve. */
const ON_ENGINE = { recovery: 'automatic', minority: 'available', voters: 'none' } as const;
const OF_PROCESSES: readonly FaultName[] = [
  'kill',
  'restart',
  'restartRenamed',
  'stopped',
  'blocked',
  'clockStep',
  'stepDown',
];

export function draw(seed: number, settings: PlanSettings): Plan {
  const random = new Random(seed);
  const hosts = settings.hosts ?? random.pick(HOSTS);
  const profile: Profile = {
    hosts,
    recovery: random.chance(0.35) ? 'manual' : 'automatic',
    minority: random.chance(0.25) ? 'read-only' : 'available',
    voters: random.pick(['size', 'size', 'named', 'named', settings.profile.disk ? 'size' : 'none'] as const),
    ...(settings.profile.engine && ON_ENGINE),
    ...settings.profile,
  };
  const names =
    settings.faults.length > 0 ? settings.faults : FAULT_NAMES.filter((name) => isPossible(name, profile));
  const count = settings.phases ?? random.pick(PHASES);
  const phases = Array.from({ length: count }, () => drawPhase(random, names, settings.lastsMs));
  return { seed, profile, phases, clients: 3 };
}

/** Fewer than three hosts have no minority that could lose a directory. */
function isPossible(name: FaultName, { disk, engine, hosts }: Profile): boolean {
  if (engine !== undefined) return OF_PROCESSES.includes(name);
  return !(name in DISK_FAULTS) || (disk !== undefined && (name === 'killAll' || hosts >= 3));
}

function drawPhase(random: Random, names: readonly FaultName[], fixedMs: number | undefined): PlannedFault[] {
  const acts = Array.from({ length: 1 + random.below(FAULTS_MAX) }, (_, at): PlannedFault => {
    const fault = drawFault(random, names);
    const [least, most] = faultOf(fault).lastsMs;
    // Prefers short durations.
    const lastsMs = fixedMs ?? Math.round(least + (most - least) * random.next() ** 2);
    return {
      fault,
      atMs: at === 0 ? 0 : Math.round(random.between(0, APART_MS)),
      lastsMs,
      seed: random.below(2 ** 31),
    };
  });
  // Nodes cannot know that a disk was set back if all of them stop before it has caught up.
  const stopsAll = acts.some(({ fault }) => fault === 'killAll');
  return acts
    .map((act): PlannedFault => (stopsAll && act.fault === 'oldDisk' ? { ...act, fault: 'lostDisk' } : act))
    .sort((one, other) => one.atMs - other.atMs);
}

function drawFault(random: Random, names: readonly FaultName[]): FaultName {
  const weights = names.map((name) => FAULTS[name].weight);
  let left = random.next() * weights.reduce((sum, weight) => sum + weight, 0);
  for (const [at, name] of names.entries()) {
    left -= weights[at] ?? 0;
    if (left < 0) return name;
  }
  return random.pick(names);
}
