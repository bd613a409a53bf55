import { CHOICE_MUTANTS } from './choices.js';
import { BUS_MUTANTS } from './bus.js';
import { ELECTION_MUTANTS } from './elections.js';
import { EPHEMERAL_MUTANTS } from './ephemeral.js';
import { JOB_MUTANTS } from './jobs.js';
import { LEADERSHIP_MUTANTS } from './leadership.js';
import { MEMBERSHIP_MUTANTS } from './membership.js';
import type { Mutant } from './mutant.js';
import { REGISTER_MUTANTS } from './registers.js';
import { REPAIR_MUTANTS } from './repair.js';
import { ROSTER_MUTANTS } from './rosters.js';
import { STORE_MUTANTS } from './store.js';
import { STORE_DISK_MUTANTS } from './store-disk.js';
import { VOTER_MUTANTS } from './voters.js';
import { ENGINE_MUTANTS } from './engine.js';

export const MUTANTS: readonly Mutant[] = [
  ...MEMBERSHIP_MUTANTS,
  ...LEADERSHIP_MUTANTS,
  ...STORE_MUTANTS,
  ...STORE_DISK_MUTANTS,
  ...REPAIR_MUTANTS,
  ...CHOICE_MUTANTS,
  ...BUS_MUTANTS,
  ...EPHEMERAL_MUTANTS,
  ...REGISTER_MUTANTS,
  ...ELECTION_MUTANTS,
  ...JOB_MUTANTS,
  ...VOTER_MUTANTS,
  ...ROSTER_MUTANTS,
  ...ENGINE_MUTANTS,
];
