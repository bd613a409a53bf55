/** Written stories in which users make many calls. They suit engines and meshes. */
import type { Journal } from '../days/ledger/journal.js';
import type { Act, Deed, Recipe, Setup, Story } from '../days/story/story.js';
import { writeStory } from './real-days.js';

type Settings = Partial<Setup> & Pick<Setup, 'backend'>;

/** The calls of these recipes end soon, so users can make many, and an evening is short. */
const BRISK: readonly Recipe[] = [
  'report',
  'digest',
  'timer',
  'feed',
  'counter',
  'entries',
  'sessions',
  'wallet',
  'messages',
  'requests',
  'vault',
];
const ROUND_MS = 7_500;

/** With so much jitter, the ledger bounds no time that a busy machine could exceed, and knows no calm. */
export const UNTIMED = { jitterMs: 30_000 };
export const ROLL_CALL = act({ type: 'rollCall' });

export function act(deed: Deed, ms = 0, thenMs = 0): Act {
  return { ...deed, ms, thenMs };
}

/** Users make about twenty calls in a second, and the jobs tick in each. The seed adds no history, office or chores. */
export function writeLoadedStory(setup: Settings, ...acts: readonly Act[]): Story {
  return {
    ...writeStory({ seed: 4, pace: 10, periodMs: 1_000, runMs: 20, ...setup }, ...acts),
    recipes: BRISK,
  };
}

/** A cluster of the last release rolls to this build and back, while one job is paused. With its seed, it keeps a history of runs, of which some fail. */
export function writeUpdate(
  setup: Settings,
  order: 'stopFirst' | 'startFirst',
  leader: 'first' | 'last',
): Story {
  const roll = act({ type: 'roll', order, leader });
  const story = writeLoadedStory(
    { ...setup, seed: 1, isUpdate: true, staysFormer: true, pace: 5, ...UNTIMED },
    act({ type: 'trouble', how: 'break', who: 'all' }, 1_500),
    ROLL_CALL,
    act({ type: 'operate', verb: 'pause' }),
    roll,
    roll,
    act({ type: 'operate', verb: 'resume' }),
  );
  return { ...story, recipes: [...story.recipes, 'shelves'], options: { missed: 'each', backoffMs: 200 } };
}

/** Three processes use all features at once, and ask for more than the cluster can serve. Memory is judged from nine rounds on. An overload may delay work, but the day stays calm. */
export function writeBusyDay(setup: Settings, rounds: number): Story {
  const story = writeLoadedStory(
    { periodMs: 2_000, pace: 20, jitterMs: 20_000, ...setup },
    ROLL_CALL,
    act({ type: 'overload', rounds }, ROUND_MS),
  );
  // The entries of runs would make the memory grow, and the digest would hide idle traffic.
  const recipes = story.recipes.filter((recipe) => recipe !== 'entries' && recipe !== 'digest');
  return { ...story, recipes: [...recipes, 'crowd'], options: { missed: 'each' } };
}

/** Why processes were reported down, without repetitions. */
export function listDownReasons(journal: Journal): string[] {
  return [...new Set(journal.list('turned').flatMap(({ reason }) => reason ?? []))].toSorted();
}
