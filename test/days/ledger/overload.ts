/** An overloaded cluster serves some calls of each kind, refuses the others quickly and by name, and is afterwards as it was before. */
import type { Note, Tally } from '../story/notes.js';
import type { Findings } from './finding.js';
import type { Journal, Span } from './journal.js';
import { listRuns } from './runs.js';

export const IDLE_GROWTH_MAX = 1.5;
/** The processes may need this much more in the last third of the rounds than in the third before. */
const MEMORY_GROWTH_MAX = 1.1;
const BUSY = ['CLUSTER_STORE_BUSY', 'CLUSTER_BUSY'];
/** The other outcomes that name a limit, or that the caller has chosen. None of them is a timeout of the cluster. */
const ORDINARY = ['done', 'CACHE_MISS', 'USER_LEFT', 'CLUSTER_LOCK_TAKEN', 'CLUSTER_RATE_LIMITED'];
const WARNINGS = ['CLUSTER_LIMIT_REACHED', 'CLUSTER_COUNTS_ALONE'];
/** These calls get through in each round. */
const SERVED = [
  'hot lock',
  'new lock',
  'permit',
  'rate limit',
  'hot set',
  'hot update',
  'large value',
  'import',
  'cache hit',
  'cache warming',
  'throttler',
  'exact throttler',
];
const SERVED_USERS = ['request', 'schedule', 'login'] as const;
/** The crowd asks for more of these than there is. */
const REFUSED = {
  'hot lock': 'CLUSTER_LOCK_TAKEN',
  permit: 'CLUSTER_LOCK_TAKEN',
  'rate limit': 'CLUSTER_RATE_LIMITED',
  import: 'CLUSTER_STORE_BUSY',
};

/** Whether a call from that span was refused for an overload that the story has. */
export function namesOverload(journal: Journal, code: string, from: number, to: number): boolean {
  const [came, left] = findOverload(journal);
  return BUSY.includes(code) && to >= came && from <= left;
}

export function* findStarvedCalls(journal: Journal): Findings {
  for (const [round, [from, to]] of listRounds(journal).entries()) {
    const tallies = listWeights(journal, [from, to]).flatMap((note) => note.tallies);
    const starved = [
      ...SERVED.filter((kind) => sumUp(tallies, kind, 'done') === 0),
      ...SERVED_USERS.filter(
        (verb) => !journal.listRequests(verb).some(({ doneAt }) => doneAt > from && doneAt <= to),
      ),
    ];
    for (const kind of starved) yield { fault: `an overload starves ${kind}`, evidence: { round, from } };
  }
}

/** A run may take long, because it makes calls itself. The next one then begins within a period and a half. */
export function* findStarvedTicks(journal: Journal): Findings {
  const [came, left] = findOverload(journal);
  const runs = listRuns(journal).filter(({ job, dueAt }) => job === 'report' && dueAt > came && dueAt < left);
  for (const [index, run] of runs.entries())
    if (run.at > Math.max(run.dueAt, runs[index - 1]?.endedAt ?? 0) + 1.5 * journal.story.setup.periodMs)
      yield { fault: 'an overload holds a tick up', evidence: run };
}

export function* findWrongRefusals(journal: Journal): Findings {
  if (findOverload(journal)[1] === Infinity) return;
  const tallies = listTallies(journal);
  for (const tally of tallies)
    if (![...BUSY, ...ORDINARY].includes(tally.outcome))
      yield { fault: `a refusal does not name the overload (${tally.kind})`, evidence: tally };
  for (const [kind, code] of Object.entries(REFUSED))
    if (sumUp(tallies, kind, code) === 0) yield { fault: `no ${kind} is refused with ${code}`, evidence: {} };
  const writes = tallies.filter(({ outcome }) => outcome === 'CLUSTER_STORE_BUSY');
  const [count, slow] = [sumOf(writes, 'count'), sumOf(writes, 'slow')];
  if (slow > count / 10) yield { fault: 'writes are refused slowly', evidence: { count, slow } };
}

export function* findWrongWarnings(journal: Journal): Findings {
  const [came, left] = findOverload(journal);
  for (const status of journal.list('status').filter(({ at }) => at >= came && at <= left))
    for (const code of status.warnings.filter((each) => !WARNINGS.includes(each)))
      yield { fault: `an overload raises ${code}`, evidence: status };
}

/** Each process is weighed for the last time when it is idle again. */
export function* findLostSums(journal: Journal): Findings {
  if (journal.list('idled').length < 2) return;
  for (const { pid } of journal.survivors)
    for (const [kind, sum] of Object.entries(journal.list('weighed', pid).at(-1)?.sums ?? {})) {
      const done = sumUp(listTallies(journal), kind, 'done');
      if (sum !== done) yield { fault: `the sum of the ${kind} is wrong`, evidence: { pid, sum, done } };
    }
}

export function* findGrowth(journal: Journal): Findings {
  const [before, after] = journal.list('idled').map(({ bytesPerSecond }) => bytesPerSecond);
  if (before !== undefined && after !== undefined && after > before * IDLE_GROWTH_MAX)
    yield { fault: 'an overload leaves idle traffic behind', evidence: { before, after } };
  const sizes = listRounds(journal).map((round) => sumOf(listWeights(journal, round), 'memory'));
  // The first third fills the cache and the store. Each later one needs a surge on each process.
  const third = Math.floor(sizes.length / 3);
  if (third < journal.story.setup.size) return;
  if (Math.max(...sizes.slice(-third)) > Math.max(...sizes.slice(-2 * third, -third)) * MEMORY_GROWTH_MAX)
    yield { fault: 'memory grows in an overload', evidence: { sizes } };
}

function findOverload(journal: Journal): Span {
  const findStep = (step: Note<'crowded'>['step']): number =>
    journal.list('crowded').find((note) => note.step === step)?.at ?? Infinity;
  return [findStep('came'), findStep('left')];
}

function listRounds(journal: Journal): Span[] {
  const steps = journal.list('crowded');
  return steps.flatMap(({ step, at }, index): Span[] =>
    step === 'round' ? [[steps[index - 1]?.at ?? at, at]] : [],
  );
}

function listWeights(journal: Journal, [from, to]: Span): Note<'weighed'>[] {
  return journal.list('weighed').filter(({ at }) => at > from && at <= to);
}

function listTallies(journal: Journal): Tally[] {
  return journal.list('weighed').flatMap(({ tallies }) => tallies);
}

function sumUp(tallies: readonly Tally[], kind: string, outcome: string): number {
  return sumOf(
    tallies.filter((tally) => tally.kind === kind && tally.outcome === outcome),
    'count',
  );
}

function sumOf<Field extends string>(
  items: readonly Readonly<Record<Field, number>>[],
  field: Field,
): number {
  return items.reduce((sum, item) => sum + item[field], 0);
}
