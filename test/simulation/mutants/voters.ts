/** One mutant for each rule about founding, the list of voters and lost states (V1 to V8, K4). */
import type { Mutant } from './mutant.js';

/** Rules that break if a leader begins with an earlier state. */
const LOST = ['V5', 'X1', 'X2'];
/** Rules that break if two groups of nodes each have a quorum. */
const SPLIT = ['L1', 'V2', 'V3', ...LOST];

const MUTANTS: readonly Mutant[] = [
  {
    fault: 'new nodes found a cluster although a listed address is silent',
    breaks: SPLIT,
    file: 'leadership/search.js',
    find: 'this.awaited = this.contacts.silent(now);',
    replace: 'this.awaited = [];',
    scenarios: ['blueGreen'],
  },
  {
    fault: 'a new node founds a cluster before discovery has answered',
    breaks: SPLIT,
    file: 'leadership/search.js',
    find: 'options.needsAnswer ? Infinity : this.startedAt + SILENT_MS',
    replace: '0',
    scenarios: ['surge'],
  },
  {
    fault: 'the vote of a node without a seat counts',
    breaks: SPLIT,
    file: 'leadership/lease/proposer.js',
    find: 'this.electorate.isQuorum?.(poll.granted) === false',
    replace: 'false',
    scenarios: ['changeInCut'],
  },
  {
    fault: 'the leader changes several seats in one step',
    breaks: SPLIT,
    file: 'registers/seating.js',
    find: 'if (engineLeaseMs)',
    replace: 'if (true)',
    scenarios: ['changeInCut'],
  },
  {
    fault: 'a node votes for an outdated list',
    breaks: SPLIT,
    file: 'leadership/voter-changes.js',
    find: 'if (!supersedes(listed.record, theirs))',
    replace: 'if (true)',
    also: { file: 'leadership/leadership.js', find: 'this.changes.inform(incarnation);', replace: '' },
    scenarios: ['removedVoterReturns'],
  },
  {
    fault: 'the list is written before a majority of its voters has the state',
    breaks: LOST,
    file: 'registers/seating.js',
    find: '< this.goal)',
    replace: '< -1)',
    scenarios: ['laggardStays'],
  },
  {
    fault: 'the acknowledgement of a node without a seat counts',
    breaks: LOST,
    file: 'registers/followers.js',
    find: 'Math.min(listed, ',
    replace: 'Math.min(this.reachedBy(needed, caller, sent), ',
    scenarios: ['changeInCut'],
  },
  {
    fault: 'a leader with a lease from an engine decides without the listed voters',
    breaks: SPLIT,
    file: 'registers/survey.js',
    find: '2 * missing.length <= voters.length',
    replace: 'true',
    scenarios: ['blueGreen'],
  },
  {
    fault: 'a leader without the state does not wait for locks',
    breaks: ['X1'],
    file: 'registers/decider.js',
    find: 'barMs > 0',
    replace: 'false',
    scenarios: ['votersCutOff'],
  },
  {
    fault: 'voters count as ended although discovery lists nodes that do not respond',
    breaks: SPLIT,
    file: 'leadership/lost-majority.js',
    find: 'silent === 0',
    replace: 'true',
    scenarios: ['changeInCut'],
  },
  {
    fault: 'a node is ready without the registers',
    breaks: ['V3'],
    file: 'registers/status-reports.js',
    find: 'isLed && seats.isSettled',
    replace: 'true',
    scenarios: ['surge'],
  },
  {
    fault: 'a node shuts down while it is a voter',
    breaks: ['V2', 'convergence'],
    file: 'registers/status-reports.js',
    find: "seats.wish === 'never' && seats.isNeeded",
    replace: 'false',
    scenarios: ['scale', 'blueGreen'],
  },
  {
    fault: 'the younger founding wins',
    breaks: ['V5'],
    file: 'registers/lineage.js',
    find: 'one.founding < other.founding',
    replace: 'one.founding > other.founding',
    scenarios: ['secondFounding'],
  },
  {
    fault: 'the state with the later term replaces that of another founding',
    breaks: ['V5'],
    file: 'registers/lineage.js',
    find: 'return `${leader.slice(0, 12)}.${count.toString(36)}`',
    replace: "return 'one'",
    scenarios: ['secondFounding'],
  },
  {
    fault: 'a leader does not report that it may lack changes',
    breaks: ['V5', 'S2'],
    file: 'registers/leader.js',
    find: 'position !== undefined && isDoubtful',
    replace: 'false',
    scenarios: ['majorityKilled'],
  },
  {
    fault: 'a surviving leader removes most voters without a report',
    breaks: ['S2'],
    file: 'registers/seating.js',
    find: 'if (dropsMajority &&',
    replace: 'if (false &&',
    scenarios: ['majorityKilled'],
  },
  {
    fault: 'each leader starts the time to live of a conditional entry again',
    breaks: ['K4'],
    file: 'registers/operations.js',
    find: ' - context.table.ageOf(key)',
    replace: '',
    scenarios: ['handovers'],
  },
];

export const VOTER_MUTANTS = MUTANTS.map((mutant): Mutant => ({
  ...mutant,
  options: ['--deploys', '--minutes', '1'],
}));
