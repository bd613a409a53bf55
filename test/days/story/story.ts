/** All that decides a day: the setup, the parts of the application, and what happens to it. It is plain data. */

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
] as const;
export type Recipe = (typeof RECIPES)[number];

export interface JobOptions {
  readonly missed?: 'each' | 'skip';
  readonly guarantee?: 'atMostOnce';
  readonly attempts?: number;
  readonly timeoutMs?: number;
  readonly threshold?: number;
  readonly runOn?: 'any';
}

export interface Setup {
  readonly seed: number;
  readonly backend: Backend;
  /** The first process is like the others, or an API that lacks the jobs, or one that has them disabled. */
  readonly api: 'none' | 'lacksJobs' | 'disablesJobs';
  readonly size: number;
  /** A process has the name and the address of the one that it replaces, as in a StatefulSet. */
  readonly keepsNames: boolean;
  readonly latencyMs: number;
  readonly periodMs: number;
  /** The longest duration of a healthy run. */
  readonly runMs: number;
  readonly concurrency: number;
}

/** `runner` is the next process that begins a run. A number counts through the processes. */
export type Target = 'leader' | 'runner' | number;
/** A process that vanishes has lost its host, so nothing closes its connections. */
export type Ending = 'stop' | 'kill' | 'vanish';
export type Change = 'nothing' | 'name' | 'method' | 'expression' | 'disabled' | 'hold';
export type Outage = 'restart' | 'stall' | 'full';
export type Trouble = 'throw' | 'hang' | 'linger';

export type Deed =
  | { readonly type: 'cut'; readonly who: Target; readonly isSilent: boolean }
  | { readonly type: 'block' | 'flap'; readonly who: Target }
  | { readonly type: 'slow'; readonly latencyMs: number }
  | { readonly type: 'outage'; readonly how: Outage }
  | { readonly type: 'trouble'; readonly how: Trouble }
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
export type Act = Deed & { readonly ms: number; readonly thenMs: number };

export interface Story {
  readonly acts: readonly Act[];
  readonly recipes: readonly Recipe[];
  readonly options: JobOptions;
  readonly setup: Setup;
}

export function hasEngine({ backend }: Pick<Setup, 'backend'>): boolean {
  return backend === 'engine' || backend === 'indexed';
}

export function describeFields(fields: object): string {
  return Object.entries(fields)
    .map(([key, value]) => `${key}=${String(value)}`)
    .join(' ');
}

export function describeStory({ setup, recipes, options, acts }: Story): string[] {
  return [
    describeFields(setup),
    `with ${recipes.join(', ')} ${describeFields(options)}`,
    ...acts.map(({ type, ...fields }, index) => `${index + 1}. ${type} ${describeFields(fields)}`),
  ];
}
