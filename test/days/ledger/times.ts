/** A failure that comes alone keeps to the table "How long a failure lasts". */
import type { Note } from '../story/notes.js';
import { hasEngine, hasOffice } from '../story/story.js';
import { canDecide, isSteady, listWorking, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';
import { isChanged, isRedeclared, listAttempts } from './outcomes.js';
import { findEnd } from './rights.js';
import { listRuns } from './runs.js';

/** In milliseconds. Where the table says "about" or "a few seconds", these have a margin. A last attempt may wait 6 s more. */
const MESH = {
  reported: { stop: 100, kill: 250, vanish: 5_000 },
  replaced: { stop: 200, kill: 2_000, vanish: 2_000 },
  repeated: { stop: 10_000, kill: 12_000, vanish: 17_000 },
};
const ENGINE: typeof MESH = {
  reported: { stop: 0, kill: 20_000, vanish: 20_000 },
  replaced: { stop: 200, kill: 7_000, vanish: 7_000 },
  repeated: { stop: 10_000, kill: 26_000, vanish: 96_000 },
};
/** A killed node may only be blocked, as far as the others can tell. */
const UNSURE: typeof MESH = { ...ENGINE, repeated: { ...ENGINE.repeated, kill: ENGINE.repeated.vanish } };
const LOCK_MS = 23_000;
const LAST_ATTEMPT_MS = 6_000;
const WAITED_MS = 5_000;
const STEP_DOWN_MS = 3_000;

interface Failure {
  readonly note: Note;
  readonly how: keyof typeof MESH.reported;
  /** When the node is back. */
  readonly until: number;
}

export function* findLateReports(journal: Journal): Findings {
  for (const { note, how, until } of listFailures(journal)) {
    const dueAt = note.at + chooseTable(journal).reported[how] + measureSlack(journal);
    if (
      until < dueAt ||
      !isSteady(journal, note.at, dueAt, note) ||
      !canDecide(journal, note.at, dueAt, note.pid)
    )
      continue;
    const name = journal.list('launched', note.pid)[0]?.name;
    for (const { pid } of listWorking(journal, note.at, dueAt)) {
      const last = journal.list('turned', pid).findLast(({ subject, at }) => subject === name && at <= dueAt);
      if (pid !== note.pid && last?.isOn && last.at < note.at)
        yield { fault: `a ${how} is reported late`, evidence: { ...note, to: pid } };
    }
  }
}

export function* findLateLeaders(journal: Journal): Findings {
  const terms = journal.list('took').filter(({ right }) => right === 'feed');
  for (const { note, how, until } of listFailures(journal)) {
    const workedAt = how === 'stop' ? (journal.list('chore', note.pid).at(-1)?.at ?? 0) : 0;
    const dueAt = Math.max(note.at, workedAt) + chooseTable(journal).replaced[how] + measureSlack(journal);
    const term = terms.findLast(({ at }) => at <= dueAt);
    // Work that outlasts a shutdown keeps the lease, which must then expire.
    const isHeldUp =
      journal.was('troubled', note.at, dueAt) ||
      listRuns(journal).some(({ pid, result }) => how === 'stop' && pid === note.pid && result === 'open');
    if (
      term?.pid !== note.pid ||
      until < dueAt ||
      isHeldUp ||
      findEnd(journal, term) < Math.min(note.at, journal.findStop(note.pid))
    )
      continue;
    if (isSteady(journal, note.at, dueAt, note) && canDecide(journal, note.at, dueAt, note.pid))
      yield { fault: `a leader is replaced late after a ${how}`, evidence: note };
  }
}

export function* findStartingLeaders(journal: Journal): Findings {
  // The office has leader work that never ends, which gets an hour.
  if (hasOffice(journal.story.setup)) return;
  for (const led of journal.list('led')) {
    if (journal.list('opened', led.pid).some(({ at }) => at <= led.at)) continue;
    const since = led.at - STEP_DOWN_MS - measureSlack(journal);
    const hasLed = journal.list('led', led.pid).some(({ at, token }) => token === led.token && at <= since);
    // A listener that works off its backlog gets that hour too.
    const isWorking = journal
      .list('item', led.pid)
      .some(({ step, at }) => step !== 'seen' && at >= since && at <= led.at);
    if (
      hasLed &&
      !isWorking &&
      isSteady(journal, since, led.at) &&
      listWorking(journal, since, led.at).some(({ isHeld }) => !isHeld)
    )
      yield { fault: 'a starting leader does not step down', evidence: led };
  }
}

export function* findLateLocks(journal: Journal): Findings {
  for (const call of journal.listRequests('deposit', 'import')) {
    const outcome = journal.outcomes.get(call.id);
    if (
      !outcome ||
      (outcome.type === 'refused' ? outcome.code !== 'CLUSTER_LOCK_TAKEN' : outcome.result !== false)
    )
      continue;
    const right = call.verb === 'deposit' ? 'wallet' : 'import';
    const [since, until] = [outcome.at - LOCK_MS - measureSlack(journal), outcome.at + measureSlack(journal)];
    // Two calls that do not wait may each get one of the keys of an import.
    if (outcome.at - call.at < WAITED_MS) continue;
    if (
      journal
        .list('took')
        .some((grant) => grant.right === right && grant.at <= until && findEnd(journal, grant) >= since)
    )
      continue;
    const gone = journal.list('exited').findLast(({ at }) => at <= since)?.pid ?? 0;
    if (isSteady(journal, since, until) && canDecide(journal, since, until, gone))
      yield { fault: 'a lock without a holder stays taken', evidence: call };
  }
}

/** A repetition may also wait for a free place, and for the limits of its decorators. */
export function* findLateRepetitions(journal: Journal): Findings {
  const { guards, concurrency, perKey = Infinity } = journal.story.setup;
  const runs = listRuns(journal);
  for (const run of runs.filter(({ result }) => result === 'open')) {
    const [exit] = journal.list('exited', run.pid);
    const next = listAttempts(journal, run).find(({ at }) => at > run.at);
    if (
      !exit ||
      exit.how === 'failedStart' ||
      !next ||
      run.abortedAt < Infinity ||
      isChanged(journal, run) ||
      isRedeclared(journal, next)
    )
      continue;
    if (run.attempt > 1 || (guards.length > 0 && (run.job === 'timer' || run.job === 'billing'))) continue;
    const since = next.at - chooseTable(journal).repeated[exit.how] - measureSlack(journal);
    if (
      since <= exit.at ||
      !isSteady(journal, since, next.at) ||
      !canDecide(journal, since, next.at, run.pid)
    )
      continue;
    const isFull = [0, LAST_ATTEMPT_MS].some((ms) => {
      const time = next.at - ms;
      const rivals = runs.filter(
        ({ job, at, endedAt, pid }) =>
          job === run.job && pid === next.pid && at < time && endedAt + measureSlack(journal) >= time,
      );
      return (
        rivals.length >= concurrency ||
        rivals.filter(({ tenant }) => tenant && tenant === next.tenant).length >= perKey
      );
    });
    const hasWorker = listWorking(journal, since, next.at).some(({ isApi, isHeld }) => !isApi && !isHeld);
    if (hasWorker && !isFull && !journal.hadFormer(since, next.at))
      yield {
        fault: 'the run of a crashed node is repeated late',
        evidence: { ...next, crashedAt: exit.at },
      };
  }
}

function chooseTable({ story }: Journal): typeof MESH {
  if (story.setup.hidesKills) return UNSURE;
  return hasEngine(story.setup) ? ENGINE : MESH;
}

/** To the others, a node that is cut off or frozen looks like one that has vanished. */
function listFailures(journal: Journal): Failure[] {
  return [
    ...journal
      .list('exited')
      .flatMap((note) => (note.how === 'failedStart' ? [] : { note, how: note.how, until: journal.end })),
    ...journal
      .list('disturbed')
      .filter(({ how }) => how === 'cut' || how === 'block')
      .map((note): Failure => ({ note, how: 'vanish', until: note.until })),
  ];
}
