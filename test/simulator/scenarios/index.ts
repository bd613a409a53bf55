/** All scenarios. Add new ones here. */
import type { Scenario } from '../scenario.js';
import { randomFaults } from './chaos.js';
import { blockedThreads, clockDrift, clockJumps, missedRefutation, pauses, suspends } from './clocks.js';
import {
  forgottenVotes,
  crashLeader,
  simultaneousStart,
  quickRestarts,
  fullRestart,
  rollingLeaders,
  rollingRestart,
  lostHost,
} from './ends.js';
import {
  missingConnection,
  repeatedSplits,
  lateAnswers,
  lossy,
  oneWay,
  brokenLinks,
  split,
  badNetwork,
} from './links.js';
import { lateRefusals } from './late-refusals.js';
import { replacedLeader, changedAddresses, sameName, renamed, sameNameDuringCut } from './names.js';
import {
  changingSides,
  additionalNodesCrash,
  additionalNodeCrashes,
  additionalNodesLeave,
} from './additional-nodes.js';
import { handover, lateRelease, longerLease, longWork, slowElection } from './terms.js';

export const SCENARIOS: readonly Scenario[] = [
  crashLeader,
  lostHost,
  quickRestarts,
  rollingRestart,
  forgottenVotes,
  simultaneousStart,
  fullRestart,
  split,
  missingConnection,
  oneWay,
  lateAnswers,
  lossy,
  badNetwork,
  brokenLinks,
  repeatedSplits,
  pauses,
  suspends,
  clockJumps,
  blockedThreads,
  clockDrift,
  handover,
  longWork,
  lateRelease,
  lateRefusals,
  slowElection,
  sameName,
  sameNameDuringCut,
  replacedLeader,
  changedAddresses,
  renamed,
  additionalNodeCrashes,
  additionalNodesLeave,
  additionalNodesCrash,
  changingSides,
  missedRefutation,
  rollingLeaders,
  longerLease,
  randomFaults,
];
