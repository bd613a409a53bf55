/** All that decides a day: the setup, the parts of the application, and what happens to it. It is plain data. */
import type { MeshDeed, MeshSetup } from './mesh-story.js';

export const BACKENDS = ['mesh', 'disks', 'engine', 'indexed'] as const;
export type Backend = (typeof BACKENDS)[number];

/** A job with a name, one without, one on the leader of an election, and a recurring schedule. */
export const SERIES = ['report', 'cleanup', 'billing', 'digest'] as const;
export type Series = (typeof SERIES)[number];
/** `timer` handles schedules with one tick, and `poll` schedules itself again in each run. */
export const JOBS = [...SERIES, 'timer', 'poll'] as const;
export type Job = (typeof JOBS)[number];
export const RECIPES = [
  ...JOBS,
  'feed',
  'prices',
  'counter',
  'entries',
  'sessions',
  'wallet',
  'messages',
  'requests',
  'books',
  'imports',
  'exports',
  'quotes',
  'cache',
] as const;
/** Only written stories have a `vault` that the leader keeps locked, `shelves` with plain and conditional writes, and a `crowd`. */
export type Recipe = (typeof RECIPES)[number] | 'vault' | 'shelves' | 'crowd';

export interface JobOptions {
  readonly missed?: 'each' | 'skip';
  readonly guarantee?: 'atMostOnce';
  readonly attempts?: number;
  readonly backoffMs?: number;
  readonly timeoutMs?: number;
  readonly threshold?: number;
  readonly runOn?: 'any';
}

/** The decorators that the handler of timers may have, in this order. */
export const GUARDS = ['lock', 'permits', 'rate'] as const;
export type Guard = (typeof GUARDS)[number];
/** The limits of those decorators, and of the recipes `exports` and `quotes`. */
export const PERMITS = 2;
export const RATE = { limit: 1, intervalMs: 2_000, burst: 2 } as const;

export interface Setup {
  readonly seed: number;
  readonly backend: Backend;
  /** The first process is like the others, or an API that lacks the jobs, or one that has them disabled. */
  readonly api: 'none' | 'lacksJobs' | 'disablesJobs';
  readonly size: number;
  /** A process has the name and the address of the one that it replaces, as in a StatefulSet. */
  readonly keepsNames: boolean;
  readonly latencyMs: number;
  /** By how much the machine itself may delay real processes. */
  readonly jitterMs?: number;
  readonly periodMs: number;
  /** The longest duration of a healthy run. */
  readonly runMs: number;
  readonly concurrency: number;
  /** Timers have a `concurrencyKey`, and each key may take so many slots. */
  readonly perKey?: number | undefined;
  /** Some runs throw a `PostponeError`. */
  readonly postpones?: boolean;
  readonly guards: readonly Guard[];
  /** The longest duration of a bootstrap hook. */
  readonly hookMs: number;
  /** The day begins with nodes of the former release, and each deploy changes between that and this build. */
  readonly isUpdate: boolean;
  readonly mesh?: MeshSetup;
  /** The evening does not update nodes of the former release. */
  readonly staysFormer?: boolean;
  /** The engine cannot show that the connection of a killed process has closed, as with etcd or behind a pooler. */
  readonly hidesKills?: boolean;
  /** Users call so many times as often, and their timers are due as much sooner. */
  readonly pace?: number;
  /** The duration of the hook for a shutdown. */
  readonly destroyMs?: number;
  /** The day has a catalog with a leader-only listener, and little else. */
  readonly catalog?: {
    /** The longest duration of a call of that listener. */
    readonly callMs: number;
    /** A process blocks for so long when it first leads. */
    readonly busyMs: number;
  };
}

/** `runner` is the next process that begins a run, and `holder` the next that takes a lock. A number counts through the processes. */
export type Target = 'leader' | 'runner' | 'holder' | number;
/** A process that vanishes has lost its host, so nothing closes its connections. */
export type Ending = 'stop' | 'kill' | 'vanish';
export type Change = 'nothing' | 'name' | 'method' | 'expression' | 'disabled' | 'hold';
export type Outage = 'restart' | 'stall' | 'full';
/** With `break` each run throws at once. The others hit most runs. */
export type Trouble = 'throw' | 'hang' | 'linger' | 'break';

/** What a spoilt item does to each process that indexes it. */
export type Harm = 'crash' | 'block';

/** Only written stories have these deeds. */
export type Drill =
  /** Waits until each kind of work succeeds on each process. */
  | { readonly type: 'rollCall' }
  /** Starts processes, or ends the oldest. A roll call follows. */
  | { readonly type: 'resize'; readonly to: number; readonly how: Ending }
  /** Changes between the former release and this build. A roll call follows each step. */
  | { readonly type: 'roll'; readonly order: 'stopFirst' | 'startFirst'; readonly leader: 'first' | 'last' }
  /** Freezes the leader until the others pass a roll call without it. Another follows the thaw. */
  | { readonly type: 'freeze' }
  | { readonly type: 'operate'; readonly verb: 'pause' | 'resume' }
  /** The spec has a function of that name, which changes something on the server. */
  | { readonly type: 'meddle'; readonly how: string }
  /** The engine restarts without any data. */
  | { readonly type: 'wipe' }
  /** The crowd asks for more than the cluster can serve. Each round lasts for `ms`. */
  | { readonly type: 'overload'; readonly rounds: number };

export type Deed =
  | MeshDeed
  | Drill
  | { readonly type: 'cut'; readonly who: Target; readonly isSilent: boolean }
  | { readonly type: 'block' | 'flap' | 'link' | 'late' | 'crash'; readonly who: Target }
  | { readonly type: 'rush'; readonly count: number }
  | { readonly type: 'spoil'; readonly harm: Harm; readonly isRewritten: boolean }
  | { readonly type: 'clock'; readonly who: Target | 'all'; readonly byMs: number }
  | { readonly type: 'failover'; readonly lagMs: number }
  | { readonly type: 'scale'; readonly by: number; readonly stopsOldest: boolean }
  | { readonly type: 'batch'; readonly count: number; readonly runMs: number }
  | { readonly type: 'slow'; readonly latencyMs: number }
  | { readonly type: 'outage'; readonly how: Outage }
  | { readonly type: 'trouble'; readonly how: Trouble; readonly who: Target | 'all' }
  | { readonly type: 'restart'; readonly who: Target; readonly how: Ending }
  | { readonly type: 'restartAll'; readonly how: Ending; readonly withEngine: boolean }
  | {
      readonly type: 'deploy';
      readonly order: 'stopFirst' | 'startFirst' | 'recreate';
      readonly isApiFirst: boolean;
      readonly change: Change;
    }
  | { readonly type: 'stepDown' | 'quiet' | 'pause' | 'poison' | 'suspend' };

/** It lasts for `ms`, and the next act follows after `thenMs`. Cuts, blocks, latency, outages and trouble go on meanwhile, so that faults overlap. */
export type Act = Deed & {
  readonly ms: number;
  readonly thenMs: number;
  /** Each of these begins its own `thenMs` after the start of this act, whatever that is doing then. */
  readonly meanwhile?: readonly Act[];
};

export interface Story {
  readonly acts: readonly Act[];
  readonly recipes: readonly Recipe[];
  readonly options: JobOptions;
  readonly setup: Setup;
  /** The day ends after its acts, because a faulty build may never catch up. */
  readonly lacksEvening?: boolean;
}

export function hasEngine({ backend }: Pick<Setup, 'backend'>): boolean {
  return backend === 'engine' || backend === 'indexed';
}

/** The key of a timer, from its data. One tenant has most timers. */
export function tenantOf({ data }: { readonly data: unknown }): string {
  return `tenant-${Math.max(0, (Number(data) % 8) - 5)}`;
}

export function hasOffice({ seed }: Setup): boolean {
  return seed % 7 === 5;
}

/** The longest duration of a piece of leader-only work, and the time between two runs of the `@Interval()`. */
export const [CHORE_MS, ROUND_MS] = [1_000, 60_000];

/** About each fourth day has leader-only timers, a task and listeners. The former release promised less for them. */
export function hasChores({ seed, isUpdate, perKey, catalog }: Setup): boolean {
  // Few days show whether keys take turns in a backlog, so those get no further work.
  const judgesKeys = seed % 5 === 0 && perKey !== undefined;
  return seed % 23 >= 17 && !isUpdate && !judgesKeys && !catalog;
}

/** The period of the `@Cron()`. It outlasts most changes of the leader, so that no later run hides a skipped tick. */
export function chimeMsOf({ periodMs }: Setup): number {
  return 2 * periodMs;
}

export function describeFields(fields: object): string {
  return Object.entries(fields)
    .map(([key, value]) => `${key}=${key === 'sides' ? JSON.stringify(value) : String(value)}`)
    .join(' ');
}

export function describeStory({ setup, recipes, options, acts }: Story): string[] {
  return [
    describeFields({
      ...setup,
      catalog: setup.catalog && describeFields(setup.catalog),
      ...(setup.mesh && { mesh: describeFields(setup.mesh) }),
    }),
    `with ${recipes.join(', ')} ${describeFields(options)}`,
    ...acts.flatMap(({ type, meanwhile = [], ...fields }, index) => [
      `${index + 1}. ${type} ${describeFields(fields)}`,
      ...meanwhile.map((fault) => `   meanwhile ${describeFields(fault)}`),
    ]),
  ];
}
