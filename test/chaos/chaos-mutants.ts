/**
 * Disables rules one at a time, with the checkers that must detect each. Verifies that the chaos tests find
 * real bugs.
 */
import { CHOICE_MUTANTS } from '../simulator/mutants/choices.js';
import type { Mutant } from '../simulator/mutants/mutant.js';
import { STORE_MUTANTS } from '../simulator/mutants/store.js';
import { VOTER_MUTANTS } from '../simulator/mutants/voters.js';
import type { PlanSettings } from './nemesis/plan.js';

const MUTANTS = [...STORE_MUTANTS, ...CHOICE_MUTANTS, ...VOTER_MUTANTS] as const;

export interface ChaosMutant {
  /** Description of the bug, as in the simulator's list of mutants. */
  readonly fault: (typeof MUTANTS)[number]['fault'];
  /** Rules whose checkers must report a violation. */
  readonly rules: readonly string[];
  /** Settings of the plan. */
  readonly plan: PlanSettings;
  /** Maximum number of seeds until the detection. */
  readonly seedsMax: number;
}

export const CHAOS_MUTANTS: Readonly<Record<string, ChaosMutant>> = {
  'quorum-of-visible-nodes': {
    fault: 'a majority of the visible voters of a list is a quorum',
    rules: ['L1'],
    plan: {
      hosts: 3,
      phases: 1,
      faults: ['isolatedLeader'],
      // The fault shows only after the isolated node has counted the others as down.
      lastsMs: 30_000,
      profile: { recovery: 'automatic', voters: 'size' },
    },
    seedsMax: 2,
  },
  'acknowledged-early': {
    fault: 'a write is acknowledged before another node has it',
    rules: ['S2'],
    plan: {
      hosts: 3,
      phases: 1,
      faults: ['halves'],
      profile: { recovery: 'automatic', minority: 'available', voters: 'size' },
    },
    seedsMax: 3,
  },
  'reported-twice': {
    fault: 'some changes are reported twice',
    rules: ['S6'],
    plan: { hosts: 3, phases: 1, faults: ['halves', 'restart'], profile: { recovery: 'automatic' } },
    seedsMax: 3,
  },
  'merged-without-choice': {
    fault: 'separated sides merge although their marks differ',
    rules: ['P4'],
    plan: { hosts: 3, phases: 2, faults: ['halves'], profile: { recovery: 'manual', minority: 'available' } },
    seedsMax: 3,
  },
};

export function mutantOf({ fault }: ChaosMutant): Mutant {
  const mutant = MUTANTS.find((known) => known.fault === fault);
  if (mutant === undefined) throw new Error(`no mutant has the description: ${fault}`);
  return mutant;
}
