/** One mutant for each rule of the elections by name (L1, L6, L21). */
import type { Mutant } from './mutant.js';

const LOST_OWNERS = { scenarios: ['lostOwners'], options: ['--owners', '--lease', '10000'] };

export const ELECTION_MUTANTS: readonly Mutant[] = [
  {
    fault: 'a node takes an election while its leader has a session',
    breaks: ['L1', 'L3'],
    file: 'elections/election.js',
    find: 'candidates.get(holder) !== undefined',
    replace: 'false',
    scenarios: ['handover'],
  },
  {
    fault: 'an election stays with a session that has ended',
    breaks: ['L6'],
    file: 'elections/election.js',
    find: 'holder !== undefined && holder !== id && candidates.get(holder) !== undefined',
    replace: "holder !== undefined && holder !== id && holder !== ''",
    scenarios: ['crashLeader'],
  },
  {
    fault: 'an open election without a register never waits',
    breaks: ['L21'],
    file: 'elections/election.js',
    find: 'Math.min(missedAt, intact.since)',
    replace: '-Infinity',
    ...LOST_OWNERS,
  },
  {
    fault: 'a node declares an open election free for its heir without a proof',
    breaks: ['L21'],
    file: 'elections/election.js',
    find: 'now.mono < at + VOUCH_MS',
    replace: 'false',
    ...LOST_OWNERS,
  },
  {
    fault: 'a new term counts as old',
    breaks: ['L21'],
    file: 'elections/intact-time.js',
    find: '[term, now]',
    replace: '[term, -Infinity]',
    ...LOST_OWNERS,
  },
  {
    fault: 'a merge drops a term of an election unnoticed',
    breaks: ['L1', 'L21'],
    file: 'elections/election.js',
    find: 'record.revision < this.revision',
    replace: 'false',
    scenarios: ['lostOwners'],
    options: ['--owners'],
  },
  {
    fault: 'a merge that drops a term of an election bars no candidate',
    breaks: ['L1', 'L21'],
    file: 'registers/merge.js',
    find: 'sessionMs > 0',
    replace: 'false',
    scenarios: ['returningOwner'],
    options: ['--owners', '--nodes', '3'],
  },
];
