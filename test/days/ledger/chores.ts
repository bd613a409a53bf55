/** With `@LeaderOnly()`, the replicas act as one process that never stops: for timers (L15), tasks (L12) and listeners (L11). */
import type { Chore, Note } from '../story/notes.js';
import { chimeMsOf, hasChores, hasEngine, ROUND_MS } from '../story/story.js';
import { isCalm, isSteady, listWorking, measureSkew, measureSlack, RECOVERY_MS } from './calm.js';
import type { Excuse, Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';

/** A leader has begun what is due after this time. */
const PROMPT_MS = 2_000;
/** A node has compared its clock with the others after this time. */
const COMPARE_MS = 5_000;
/** A node follows its own clock while that differs by less than this from the others. */
const TOLERANCE_MS = 1_000;
/** The longest delay before a task is called again. */
const RESTART_MS = 30_000;

type Step = Note<'chore'>;

function listSteps(journal: Journal, chore: Chore, step?: Step['step']): Step[] {
  return journal.list('chore').filter((note) => note.chore === chore && (step ?? note.step) === note.step);
}

/** The processes that have started, and do not hold their work. */
function listWorkers(journal: Journal): Note<'opened'>[] {
  return journal.list('opened').filter(({ pid }) => !journal.list('launched', pid)[0]?.isHeld);
}

export function hasCrash(journal: Journal, from: number, to: number): boolean {
  return journal.list('exited').some(({ how, at }) => how !== 'stop' && at >= from && at <= to);
}

/** A process that has the name of a crashed one is no member until that name is free. It sees changes then, but gets no receipts. */
export function awaitsName(journal: Journal, from: number, to: number): boolean {
  const launches = journal.list('launched');
  return launches.some(({ pid, name, at }) => {
    const former = launches.findLast((each) => each.name === name && each.at < at);
    const exit = former && journal.list('exited', former.pid)[0];
    return exit !== undefined && exit.how !== 'stop' && at <= to && journal.findGreen(pid) > from;
  });
}

function excuseLoss(journal: Journal, from: number, to: number): Excuse | undefined {
  return journal.isForgotten(from, to) ? 'lostWrites' : undefined;
}

/** Returns a function that tells by when an undisturbed leader has had its time for what was due at some moment. */
function watchLeaders(journal: Journal): (dueAt: number) => number {
  const needMs = PROMPT_MS + measureSlack(journal);
  const openings = new Map(listWorkers(journal).map(({ pid, at }) => [pid, at]));
  const signs = journal
    .list('led')
    .filter(({ pid, at }) => at >= (openings.get(pid) ?? Infinity) && at < journal.findStop(pid));
  const firsts = new Map(signs.toReversed().map(({ token, at }) => [token, at]));
  const steady = signs.filter(
    ({ token, at }) => at - needMs >= (firsts.get(token) ?? at) && isSteady(journal, at - needMs, at),
  );
  return (dueAt) => steady.find(({ at }) => at - needMs >= dueAt)?.at ?? Infinity;
}

/** By how much a run may be early. Two other clocks outvote a wrong one, and that of an engine counts. */
function measureLead(journal: Journal, at: number): number {
  const skew = journal.list('skewed').findLast((note) => note.at <= at);
  const isOutvoted =
    skew !== undefined &&
    skew.pid !== 0 &&
    Math.abs(skew.byMs) >= TOLERANCE_MS + journal.story.setup.latencyMs &&
    isSteady(journal, skew.at, at, skew) &&
    listWorking(journal, skew.at - COMPARE_MS, at).length + Number(hasEngine(journal.story.setup)) >= 3;
  return isOutvoted ? 0 : measureSkew(journal, at);
}

/** A `@Cron()` does not learn its tick. So each run counts for the earliest tick that is left, and that it may be late for. */
export function* findDoubledChimes(journal: Journal): Findings {
  const periodMs = chimeMsOf(journal.story.setup);
  const findDeadline = watchLeaders(journal);
  let [tick, before] = [-Infinity, 0];
  for (const run of listSteps(journal, 'chime', 'began')) {
    const { at } = run;
    const lateMs = isSteady(journal, at, at)
      ? PROMPT_MS + measureSlack(journal)
      : at - (journal.notes[0]?.at ?? 0);
    tick = Math.max(tick + periodMs, Math.floor((at - lateMs) / periodMs) * periodMs);
    while (findDeadline(tick) < at) tick += periodMs;
    if (tick > at + measureLead(journal, at) + measureSlack(journal)) {
      const excuse = excuseLoss(journal, before - periodMs, at);
      yield { fault: 'a tick of a @Cron() starts twice, or early', evidence: run, excuse };
      tick -= periodMs;
    }
    before = at;
  }
}

/** A tick gets a run as soon as there is a leader, unless its run is reported as interrupted. One run may stand for several ticks. */
export function* findSkippedChimes(journal: Journal): Findings {
  const periodMs = chimeMsOf(journal.story.setup);
  const findDeadline = watchLeaders(journal);
  const starts = [
    ...listSteps(journal, 'chime', 'began').map(({ at }) => at),
    ...journal.list('dropped').flatMap(({ chore, dueAt }) => (chore === 'chime' ? dueAt : [])),
  ];
  const since = hasChores(journal.story.setup) ? (listWorkers(journal)[0]?.at ?? Infinity) : Infinity;
  for (let dueAt = Math.ceil((since + 1) / periodMs) * periodMs; dueAt < journal.end; dueAt += periodMs) {
    const until = findDeadline(dueAt);
    const from = dueAt - measureSkew(journal, dueAt) - measureSlack(journal);
    if (until < Infinity && !starts.some((at) => at >= from && at <= until))
      yield { fault: 'a tick of a @Cron() is skipped', evidence: { at: dueAt, until } };
  }
}

/** The phase of an interval is unknown, but a run in a calm shows it. */
export function* findHastyRounds(journal: Journal): Findings {
  const runs = listSteps(journal, 'round', 'began');
  for (const [index, run] of runs.entries())
    for (const back of [1, 2]) {
      const before = runs[index - back];
      if (!before || (back === 1 && !isCalm(journal, before.at - RECOVERY_MS, before.at))) continue;
      const leastMs = ROUND_MS - measureSkew(journal, before.at, run.at) - PROMPT_MS - measureSlack(journal);
      if (run.at - before.at < leastMs && isSteady(journal, before.at, before.at)) {
        const excuse = excuseLoss(journal, before.at, run.at);
        yield { fault: 'an @Interval() runs too often', evidence: run, excuse };
      }
    }
}

export function* findSkippedRounds(journal: Journal): Findings {
  if (!hasChores(journal.story.setup)) return;
  const findDeadline = watchLeaders(journal);
  const starts = [
    ...listWorkers(journal).slice(0, 1),
    ...listSteps(journal, 'round', 'began'),
    ...journal.list('dropped').flatMap(({ chore, dueAt }) => (chore === 'round' ? { at: dueAt } : [])),
  ].map(({ at }) => at);
  for (const at of starts) {
    const until = findDeadline(at + ROUND_MS + measureSkew(journal, at, at + ROUND_MS));
    if (until < Infinity && !starts.some((next) => next > at && next <= until))
      yield {
        fault: 'an @Interval() loses its rate',
        evidence: { at, until },
        excuse: excuseLoss(journal, at - ROUND_MS, until),
      };
  }
}

/** Neither a call of the task nor the handler of the loss is under way when the next call begins. */
export function* findOverlappingTasks(journal: Journal): Findings {
  const open = new Map<string, Step>();
  for (const note of journal.list('chore')) {
    const { chore, step, pid, at } = note;
    if (chore === 'task' && step === 'began')
      for (const other of open.values()) {
        const isOwn = other.pid === pid;
        if (
          isOwn ? other.chore === 'task' : journal.findExit(other.pid) > at && isSteady(journal, other.at, at)
        )
          yield { fault: `a task begins before the last ${other.chore} has ended`, evidence: note };
      }
    if (step !== 'began') open.delete(`${pid} ${chore}`);
    else if (chore === 'task' || chore === 'farewell') open.set(`${pid} ${chore}`, note);
  }
}

export function* findDeadTasks(journal: Journal): Findings {
  if (!hasChores(journal.story.setup)) return;
  const steps = listSteps(journal, 'task');
  for (const failure of listSteps(journal, 'task', 'threw')) {
    const { pid, id, at } = failure;
    const dueAt = at + RESTART_MS + measureSlack(journal);
    const next = steps.find((step, index) => step.pid === pid && index > steps.indexOf(failure));
    const stillLeads = journal.list('led', pid).some((led) => led.token === id && led.at > dueAt);
    if (stillLeads && (next?.at ?? Infinity) > dueAt && isSteady(journal, at, dueAt))
      yield { fault: 'a task does not restart after an error', evidence: failure };
  }
  const workers = journal.survivors.filter(
    ({ pid }) => steps.findLast((step) => step.pid === pid)?.step === 'began',
  );
  if (workers.length !== 1) yield { fault: `${workers.length} nodes run the task`, evidence: {} };
}

/** Whether what this process knew at that time is still known: it stays up, or it stops cleanly beside one that does. */
function isHandedOn(journal: Journal, pid: number, time: number): boolean {
  const workers = listWorkers(journal);
  const [exit, stop] = [journal.list('exited', pid)[0], journal.findStop(pid)];
  if (!workers.some((worker) => worker.pid === pid && worker.at <= time) || stop <= time) return false;
  if (exit === undefined) return true;
  return (
    exit.how === 'stop' &&
    isSteady(journal, stop, exit.at) &&
    workers.some((heir) => journal.findGreen(heir.pid) < stop && isHandedOn(journal, heir.pid, exit.at))
  );
}

export function* findLostChanges(journal: Journal): Findings {
  const orders = new Map(journal.listRequests('order').map((call) => [call.id, call]));
  const shipments = groupBy(listSteps(journal, 'shipment', 'ended'), ({ key }) => String(key));
  for (const sight of journal.list('witnessed')) {
    const { pid, key, id, at } = sight;
    const orderedAt = orders.get(id)?.at ?? at;
    // A node that starts later gets the entry in its replay, which is no change.
    if (journal.findGreen(pid) > orderedAt || !isHandedOn(journal, pid, at)) continue;
    // A value that may have been written later stands in for this one.
    if (!shipments.get(key)?.some((done) => (orders.get(done.id ?? 0)?.doneAt ?? 0) >= orderedAt))
      yield { fault: 'a listener misses a key', evidence: sight, excuse: excuseLoss(journal, orderedAt, at) };
  }
  if (!hasChores(journal.story.setup)) return;
  for (const { pid, name, at } of journal.list('launched')) {
    const [stop, later] = [journal.findStop(pid), journal.list('launched').filter((each) => each.at > at)];
    const heirAt = later.find((each) => each.name === name)?.at ?? Infinity;
    const sight = journal
      .list('turned')
      .filter((note) => note.subject === name && !note.isOn && note.at >= stop && note.at < heirAt)
      .find((note) => isHandedOn(journal, note.pid, note.at));
    if (sight && !listSteps(journal, 'takeover', 'ended').some((done) => done.key === name && done.at > at))
      yield { fault: 'a listener misses the end of a node', evidence: sight };
  }
}

/** The listener takes no signal, so a clean handover breaks off no call, and repeats none. Nor does the replay at a start. */
export function* findRepeatedChanges(journal: Journal): Findings {
  const orders = new Map(journal.list('called').map(({ id, at }) => [id, at]));
  for (const calls of groupBy(
    listSteps(journal, 'shipment', 'began'),
    ({ key, id }) => `${key} ${id}`,
  ).values())
    for (const again of calls.slice(1)) {
      const since = orders.get(again.id ?? 0) ?? 0;
      const hasCause = hasCrash(journal, since, again.at) || awaitsName(journal, since, again.at);
      if (isSteady(journal, since, again.at) && !hasCause)
        yield { fault: 'a listener gets a change twice without a cause', evidence: again };
    }
}
