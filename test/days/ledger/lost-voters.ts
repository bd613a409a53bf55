/** A mesh of three without disks has lost its majority if a node is disturbed while a restarted one has not caught up. */
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';

export type Rule = (journal: Journal) => Findings;

/** Returns its time, or `Infinity`. Both must hold: the story has taken the majority away, and the cluster has said so. */
export function findLossOfVoters(journal: Journal): number {
  const statuses = journal.list('status');
  const warning = statuses.find(({ warnings }) => warnings.includes('CLUSTER_DECISIONS_LOST'));
  if (warning === undefined || journal.story.setup.backend !== 'mesh') return Infinity;
  const exit = journal.list('exited').findLast(({ at }) => at < warning.at);
  const youngest = journal.list('launched').findLast(({ at }) => at < warning.at);
  const green = statuses.find(({ pid, state }) => pid === youngest?.pid && state === 'green');
  return exit !== undefined && journal.was('disturbed', exit.at, Math.max(exit.at, green?.at ?? Infinity))
    ? exit.at
    : Infinity;
}

/** For a rule about conditional writes or the records of jobs. */
export function unlessVotersAreLost(rule: Rule): Rule {
  return (journal) =>
    Array.from(rule(journal), (finding) =>
      'at' in finding.evidence && Number(finding.evidence.at) >= findLossOfVoters(journal)
        ? { ...finding, excuse: 'lostVoters' }
        : finding,
    );
}
