/** Work that is stuck or refused for long raises a warning, and each warning ends with its cause. */
import { SERIES } from '../story/story.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';
import { hasLostVoters } from './lost-voters.js';

const REFUSED_MS = 20_000;
/** The guide names 30 s if nothing runs, and five minutes behind a run. The rest is time for noticing a crash, and for reviews. */
const IDLE_MS = 100_000;
const BEHIND_MS = 390_000;
/** Answers that say nothing about the health of the cluster. */
const ORDINARY = ['CLUSTER_LOCK_TAKEN', 'CLUSTER_NO_HANDLER'];

export function* findSilentRefusals(journal: Journal): Findings {
  for (const calls of groupBy(journal.list('called'), ({ pid, verb }) => `${pid} ${verb}`).values()) {
    let streak: number[] = [];
    for (const call of calls) {
      const outcome = journal.outcomes.get(call.id);
      if (outcome?.type !== 'refused' || ORDINARY.includes(outcome.code)) {
        streak = [];
        continue;
      }
      const evidence = { ...call, code: outcome.code };
      if (!outcome.code.startsWith('CLUSTER_')) yield { fault: 'an error has no code', evidence };
      const [since = call.at] = streak;
      if (
        streak.push(call.at) > 3 &&
        call.at - since > REFUSED_MS &&
        isSilent(journal, call.pid, since, outcome.at)
      )
        yield {
          fault: `${call.verb} is refused without a warning`,
          evidence,
          excuse:
            excuseRefusal(journal, outcome.code, outcome.at) ?? excuseRefusal(journal, outcome.code, call.at),
        };
    }
  }
}

export function* findSilentWaits(journal: Journal): Findings {
  const isSwitched =
    journal.listRequests('pause').length > 0 || journal.list('launched').some(({ isDisabled }) => isDisabled);
  for (const job of SERIES.filter((each) => each !== 'report' || !isSwitched)) {
    const steps = journal.notes.filter((note) => 'job' in note && note.job === job);
    for (const [index, step] of steps.entries()) {
      const until = steps[index + 1]?.at ?? step.at;
      if (until - step.at < IDLE_MS + 2 * journal.story.setup.periodMs) continue;
      const run = journal.list('began').findLast((note) => note.job === job && note.at <= step.at);
      const isRunning =
        run &&
        journal.findExit(run.pid) > step.at + IDLE_MS / 2 &&
        !journal.list('ended').some((end) => end.run === run.run && end.at <= step.at);
      if (isRunning && until - step.at < BEHIND_MS) continue;
      const silent = journal.list('opened').find(({ pid }) => isSilent(journal, pid, step.at, until));
      if (silent)
        yield {
          fault: `${job} waits without a warning`,
          evidence: { pid: silent.pid, since: step.at, until },
        };
    }
  }
}

export function* findLastingWarnings(journal: Journal): Findings {
  for (const { pid } of journal.survivors) {
    const status = journal.list('status', pid).at(-1);
    if (status?.state !== 'green') yield { fault: 'a node does not become green', evidence: { pid } };
    for (const code of status?.warnings ?? [])
      yield {
        fault: `${code} outlasts its cause`,
        evidence: { pid },
        excuse: code === 'CLUSTER_DECISIONS_LOST' && hasLostVoters(journal) ? 'lostVoters' : undefined,
      };
  }
}

/** The process ran for all this time, was green, and had no warning. */
function isSilent(journal: Journal, pid: number, from: number, to: number): boolean {
  const all = journal.list('status', pid);
  const first = all.findLastIndex(({ at }) => at <= from);
  const endsAt = journal.list('stopping', pid)[0]?.at ?? journal.findExit(pid);
  if (first < 0 || endsAt < to || journal.was('blocked', from, to, pid)) return false;
  return all
    .slice(first)
    .every(({ at, state, warnings }) => at > to || (state === 'green' && warnings.length === 0));
}

/** The warning stands on the nodes that cause the refusal: those whose disks are missing for a quorum, or a leader that gets no requests. */
function excuseRefusal(journal: Journal, code: string, time: number): Excuse | undefined {
  const statuses = journal
    .list('opened')
    .filter(({ pid }) => journal.findExit(pid) > time)
    .flatMap(({ pid }) => journal.list('status', pid).findLast(({ at }) => at <= time) ?? []);
  if (statuses.some(({ warnings }) => warnings.includes('CLUSTER_DISK_FAILED'))) return 'otherDisks';
  const isLeaderWarning = statuses.some(({ isLeader, state }) => isLeader && state !== 'green');
  return code === 'CLUSTER_NODE_DOWN' && isLeaderWarning ? 'deafLeader' : undefined;
}
