/** A mesh of three without disks has lost its majority if a node is disturbed while a restarted one has not caught up. */
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';

export type Rule = (journal: Journal) => Findings;

/** Both must hold: the story has taken the majority away, and the cluster has said so. */
export function hasLostVoters(journal: Journal): boolean {
  const statuses = journal.list('status');
  const warning = statuses.find(({ warnings }) => warnings.includes('CLUSTER_DECISIONS_LOST'));
  if (warning === undefined || journal.story.setup.backend !== 'mesh') return false;
  const exit = journal.list('exited').findLast(({ at }) => at < warning.at);
  const youngest = journal.list('launched').findLast(({ at }) => at < warning.at);
  const green = statuses.find(({ pid, state }) => pid === youngest?.pid && state === 'green');
  return exit !== undefined && journal.was('disturbed', exit.at, Math.max(exit.at, green?.at ?? Infinity));
}

/** For a rule about conditional writes or the records of jobs. */
export function unlessVotersAreLost(rule: Rule): Rule {
  return (journal) =>
    Array.from(rule(journal), (finding) =>
      hasLostVoters(journal) ? { ...finding, excuse: 'lostVoters' } : finding,
    );
}
