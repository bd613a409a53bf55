/** One mutant for each rule about registers, tokens and voters on disks (R1 to R5, R7). */
import type { Mutant } from './mutant.js';

/** Rules that break if a leader begins with an earlier state. */
const LOST = ['R1', 'R3', 'V3', 'V5'];

const MUTANTS: readonly Mutant[] = [
  {
    fault: 'the leader of the registers counts itself before its commit',
    breaks: LOST,
    file: 'registers/persistence.js',
    find: 'get version() {',
    replace: 'get version() { if (this.context.leader === this.context.self) return Infinity;',
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'a follower acknowledges registers before its commit',
    breaks: LOST,
    file: 'registers/replica.js',
    find: 'context.disk?.version ?? position?.version',
    replace: 'position?.version',
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'a caller with a disk counts in advance',
    breaks: LOST,
    file: 'registers/followers.js',
    find: 'Math.min(stored, this.reachedByQuorum(early, sent))',
    replace: 'this.reachedByQuorum(caller, sent)',
    also: { file: 'registers/registers.js', find: 'disk.version < outcome.version', replace: 'false' },
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'an empty disk counts in the survey',
    breaks: ['R2', ...LOST],
    file: 'registers/survey.js',
    find: 'answers.filter(([, answer]) => counts(answer))',
    replace: 'answers',
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'a copy of a directory counts as another named voter',
    breaks: ['R2', ...LOST],
    file: 'registers/survey.js',
    find: 'isLoaded ? homeOf(node) : node',
    replace: 'node',
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'any directory inherits a seat',
    breaks: ['R2', ...LOST],
    file: 'registers/roster.js',
    find: 'homeOf(node) === homeOf(incarnation)',
    replace: 'true',
    scenarios: ['majorityReturns'],
  },
  {
    fault: 'a directory loses its seat when its node shuts down',
    breaks: ['convergence'],
    file: 'registers/roster-change.js',
    find: 'this.filledUp(voters)',
    replace: 'voters',
    scenarios: ['allShutDown'],
  },
  {
    fault: 'the roster changes before the former directories have stored that',
    breaks: ['R2', ...LOST],
    file: 'registers/roster-change.js',
    find: "roster.reached('half', stored, others) < this.goal",
    replace: 'false',
    scenarios: ['majorityOfDisksFails'],
  },
  {
    fault: 'a node is ready before the roster has dropped the former group',
    breaks: ['convergence'],
    file: 'registers/status-reports.js',
    find: '!isJoint',
    replace: 'true',
    scenarios: ['writerKilledAfterGrowth'],
  },
  {
    fault: 'voters leave before the others have the roster without them',
    breaks: ['convergence'],
    file: 'registers/seating.js',
    find: '!this.rosterChange.isDropping',
    replace: 'true',
    scenarios: [],
    seedsMax: 1_500,
  },
  {
    fault: 'a restarted voter forgets its tokens',
    breaks: ['R3'],
    file: 'leadership/leadership.js',
    find: 'this.voter.acceptor.learnToken(standing.tokenMin);',
    replace: '',
    scenarios: ['powerFailure'],
  },
  {
    fault: 'failed disks vote for a token that none of them stores',
    breaks: ['R3'],
    file: 'registers/persistence.js',
    find: 'othersStore ? Infinity',
    replace: 'this.isFailed ? Infinity',
    scenarios: ['startWithFullDisks'],
  },
  {
    fault: 'the registers are missing in the file after a failure',
    breaks: ['V2', ...LOST],
    file: 'registers/persistence.js',
    find: 'this.context.table.all.keys()',
    replace: '[]',
    scenarios: ['diskFails'],
  },
  {
    fault: 'a conditional entry does not age during a stop',
    breaks: ['K4'],
    file: 'registers/persistence.js',
    find: 'Math.max(0, now.wall - writtenAt)',
    replace: '0',
    scenarios: ['powerFailure'],
  },
];

export const ROSTER_MUTANTS = MUTANTS.map((mutant): Mutant => ({
  ...mutant,
  options: ['--deploys', '--disk', '--minutes', '0.5'],
}));
