/** Judges a day by what the manual guarantees. It knows what the application has seen, and nothing of how the cluster works. */
import { findFailedCalls, findLostMessages, findSkippedMessages, findWrongMessages } from './calls.js';
import {
  findHarmfulItems,
  findOutdatedItems,
  findRepeatedItems,
  findUnreportedItems,
  findVanishedItems,
} from './catalog.js';
import {
  findDeadTasks,
  findDoubledChimes,
  findHastyRounds,
  findLostChanges,
  findOverlappingTasks,
  findRepeatedChanges,
  findSkippedChimes,
  findSkippedRounds,
} from './chores.js';
import {
  findDifferentCopies,
  findLostWrites,
  findOutdatedValues,
  findRepeatedWrites,
  findUnclearedValues,
  findWrongCounts,
  findWrongSessions,
} from './data.js';
import {
  findAlarms,
  findEarlyGrants,
  findIdleConnections,
  findStaleHolders,
  findWrongShelves,
} from './drills.js';
import { findRepeatedEvents, findWrongDepartures, findWrongGroups, findWrongMembers } from './events.js';
import type { Finding } from './finding.js';
import { findWrongHistory } from './history.js';
import type { Journal } from './journal.js';
import { findExceededRates, findUnguardedRuns } from './limits.js';
import { unlessVotersAreLost } from './lost-voters.js';
import {
  findAbandonedTicks,
  findCauselessFailures,
  findCauselessMisses,
  findHastyRetries,
  findIgnoredRequests,
  findLateTicks,
} from './outcomes.js';
import {
  findGrowth,
  findLostSums,
  findStarvedCalls,
  findStarvedTicks,
  findWrongRefusals,
  findWrongWarnings,
} from './overload.js';
import { findBrokenProcesses, findOpenCalls } from './processes.js';
import {
  findEndedWork,
  findNeedlessLosses,
  findOldRunTokens,
  findSharedRights,
  findTwoLeaders,
} from './rights.js';
import {
  findCrowdedRuns,
  findOverlappingRuns,
  findRunsWithoutLease,
  findUnboundRuns,
  findUnreadWrites,
} from './runs.js';
import {
  findCauselessLosses,
  findCrossedJots,
  findUnreportedSplits,
  findWrongJots,
  findWrongMinorities,
} from './splits.js';
import { findBrokenPostponements, findHeldUpTenants } from './tenants.js';
import { findOvertakenWrites, findWrongExpiries } from './tickets.js';
import { findDisabledRuns, findLostTicks, findPausedRuns, findRepeatedTicks } from './ticks.js';
import { findEndedPoll, findLostTimers, findOvertakenTimers, findWrongTimers } from './timers.js';
import {
  findLateLeaders,
  findLateLocks,
  findLateRepetitions,
  findLateReports,
  findStartingLeaders,
} from './times.js';
import { findLastingWarnings, findSilentLosses, findSilentRefusals, findSilentWaits } from './warnings.js';

/** What must never happen. */
const WRONGS = [
  findBrokenProcesses,
  unlessVotersAreLost(findRepeatedTicks),
  findUnboundRuns,
  findOverlappingRuns,
  findRunsWithoutLease,
  findCrowdedRuns,
  findUnreadWrites,
  findOvertakenWrites,
  findWrongExpiries,
  findPausedRuns,
  findDisabledRuns,
  findWrongTimers,
  findOvertakenTimers,
  findCauselessFailures,
  findCauselessMisses,
  findAbandonedTicks,
  findHastyRetries,
  findBrokenPostponements,
  findHeldUpTenants,
  findLateTicks,
  findSharedRights,
  findTwoLeaders,
  findNeedlessLosses,
  findOldRunTokens,
  findExceededRates,
  findUnguardedRuns,
  findLateReports,
  findLateLeaders,
  findStartingLeaders,
  findLateLocks,
  findLateRepetitions,
  findLostWrites,
  unlessVotersAreLost(findWrongCounts),
  findWrongSessions,
  findOutdatedValues,
  findUnclearedValues,
  findDifferentCopies,
  findRepeatedWrites,
  findCrossedJots,
  findWrongMinorities,
  findCauselessLosses,
  findRepeatedEvents,
  findFailedCalls,
  findWrongMessages,
  findLostMessages,
  findSkippedMessages,
  findWrongDepartures,
  findAlarms,
  findStaleHolders,
  findEarlyGrants,
  findWrongShelves,
  findStarvedCalls,
  findStarvedTicks,
  findWrongRefusals,
  findWrongWarnings,
  findLostSums,
  findGrowth,
  findSilentRefusals,
  findSilentWaits,
  findSilentLosses,
  findWrongHistory,
  unlessVotersAreLost(findDoubledChimes),
  unlessVotersAreLost(findHastyRounds),
  findOverlappingTasks,
  findRepeatedChanges,
  findRepeatedItems,
  unlessVotersAreLost(findHarmfulItems),
];
/** What the cluster may still make up for in the evening. */
const DEBTS = [
  findLastingWarnings,
  findEndedWork,
  findWrongMembers,
  findWrongGroups,
  findWrongJots,
  findUnreportedSplits,
  findOpenCalls,
  findIdleConnections,
  findIgnoredRequests,
  findEndedPoll,
  findLostTimers,
  findLostTicks,
  unlessVotersAreLost(findSkippedChimes),
  unlessVotersAreLost(findSkippedRounds),
  findDeadTasks,
  findLostChanges,
  unlessVotersAreLost(findOutdatedItems),
  findVanishedItems,
  unlessVotersAreLost(findUnreportedItems),
];

export function isSettled(journal: Journal): boolean {
  return DEBTS.every((find) => [...find(journal)].every(({ excuse }) => excuse !== undefined));
}

/** The first finding of each kind, including the excused ones. */
export function judgeDay(journal: Journal): Finding[] {
  const first = new Map<string, Finding>();
  for (const find of journal.evening < Infinity ? [...WRONGS, ...DEBTS] : WRONGS)
    for (const finding of find(journal)) {
      const kind = finding.excuse ?? finding.fault;
      if (!first.has(kind)) first.set(kind, finding);
    }
  return [...first.values()];
}

export function describeFaults(journal: Journal, findings = judgeDay(journal)): string[] {
  return findings
    .filter(({ excuse }) => excuse === undefined)
    .map(({ fault, evidence }) => `${fault}: ${journal.describe(evidence)}`);
}
