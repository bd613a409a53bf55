/** Judges a day by what the manual guarantees. It knows what the application has seen, and nothing of how the cluster works. */
import { findLostWrites, findWrongCounts, findWrongSessions } from './data.js';
import { findRepeatedEvents, findWrongMembers, findWrongMessages } from './events.js';
import type { Finding } from './finding.js';
import type { Journal } from './journal.js';
import { unlessVotersAreLost } from './lost-voters.js';
import { findBrokenProcesses, findOpenCalls } from './processes.js';
import { findEndedWork, findOldRunTokens, findSharedRights } from './rights.js';
import { findLostTicks, findOverlappingRuns, findPausedRuns, findWrongRuns } from './ticks.js';
import { findEndedPoll, findLostTimers, findWrongTimers } from './timers.js';
import { findLastingWarnings, findSilentRefusals, findSilentWaits } from './warnings.js';

/** What must never happen. */
const WRONGS = [
  findBrokenProcesses,
  unlessVotersAreLost(findWrongRuns),
  findOverlappingRuns,
  findPausedRuns,
  findWrongTimers,
  findSharedRights,
  findOldRunTokens,
  findLostWrites,
  unlessVotersAreLost(findWrongCounts),
  findWrongSessions,
  findRepeatedEvents,
  findWrongMessages,
  findSilentRefusals,
  findSilentWaits,
];
/** What the cluster may still make up for in the evening. */
const DEBTS = [
  findLastingWarnings,
  findEndedWork,
  findWrongMembers,
  findOpenCalls,
  findEndedPoll,
  findLostTimers,
  findLostTicks,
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
