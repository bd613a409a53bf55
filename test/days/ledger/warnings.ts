/** Work that is stuck or refused for long raises a warning, and each warning ends with its cause. */
import { STATUS_MS, type Call, type Verb } from '../story/notes.js';
import { SERIES } from '../story/story.js';
import { isOrdinaryRefusal } from './calls.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';
import { findLossOfVoters } from './lost-voters.js';
import { listRepetitions } from './ticks.js';

const LOSSES = ['CLUSTER_STORE_INCOMPLETE', 'CLUSTER_STORE_UNVERIFIED'];
/** The success of one verb shows that another can work. */
const KINDS: Partial<Record<Verb, Verb>> = { refund: 'forward', delete: 'set' };
const REFUSED_MS = 20_000;
/** The guide names 30 s if nothing runs, and five minutes behind a run. The rest is time for noticing a crash, and for reviews. */
const IDLE_MS = 100_000;
const BEHIND_MS = 390_000;

export function* findSilentRefusals(journal: Journal): Findings {
  // A later call may succeed while an earlier one still waits.
  const findEnd = ({ id }: Call): number => journal.outcomes.get(id)?.at ?? journal.end;
  for (const calls of groupBy(
    journal.list('called').toSorted((one, other) => findEnd(one) - findEnd(other)),
    ({ pid, verb }) => `${pid} ${KINDS[verb] ?? verb}`,
  ).values()) {
    let streak: number[] = [];
    for (const call of calls) {
      const outcome = journal.outcomes.get(call.id);
      if (
        outcome?.type !== 'refused' ||
        isOrdinaryRefusal(call.verb, outcome.code) ||
        outcome.code === 'CLUSTER_NO_HANDLER'
      ) {
        streak = [];
        continue;
      }
      const evidence = { ...call, code: outcome.code };
      const [since = call.at] = streak;
      if (
        streak.push(call.at) > 3 &&
        call.at - since > REFUSED_MS &&
        !journal.isFormer(call.pid) &&
        isSilent(journal, call.pid, since, outcome.at + STATUS_MS)
      )
        yield {
          fault: `${call.verb} is refused without a warning`,
          evidence,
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
        excuse: excuseWarning(journal, code),
      };
  }
}

/** A node that has written an entry or the record of a run, and still runs can tell that the engine has lost it. */
export function* findSilentLosses(journal: Journal): Findings {
  if (journal.list('status').some(({ warnings }) => warnings.some((code) => LOSSES.includes(code)))) return;
  const kept = new Set([
    ...(journal.list('saw').at(-1)?.keys ?? []),
    ...journal.listRequests('delete').map(({ key }) => key),
  ]);
  for (const call of journal.listRequests('set', 'deposit')) {
    const isForgotten = call.doneAt === Infinity && journal.outcomes.get(call.id)?.type === 'answered';
    if (isForgotten && !kept.has(call.key) && journal.findExit(call.pid) === Infinity)
      yield { fault: 'the engine loses an entry without a warning', evidence: call };
  }
  for (const [first, last] of listRepetitions(journal))
    if (journal.isForgotten(first.at, last.at) && journal.findExit(first.pid) === Infinity)
      yield { fault: 'the engine loses a run without a warning', evidence: first };
}

/** The process ran for all this time, was green, and had no warning. */
function isSilent(journal: Journal, pid: number, from: number, to: number): boolean {
  const all = journal.list('status', pid);
  const first = all.findLastIndex(({ at }) => at <= from);
  const endsAt = journal.findStop(pid);
  if (first < 0 || endsAt < to || journal.was('blocked', from, to, pid)) return false;
  return all
    .slice(first)
    .every(({ at, state, warnings }) => at > to || (state === 'green' && warnings.length === 0));
}

/** The report of a loss stands for an hour. */
function excuseWarning(journal: Journal, code: string): Excuse | undefined {
  if (code === 'CLUSTER_DECISIONS_LOST' && findLossOfVoters(journal) < Infinity) return 'lostVoters';
  return LOSSES.includes(code) && journal.list('forgot').length > 0 ? 'lostWrites' : undefined;
}
