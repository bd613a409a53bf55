/** What a user would compare between two releases: how much work failed in a day, and how long its waits were. No excuse counts here. */
import { groupBy, type Journal } from '../ledger/journal.js';
import type { Note } from '../story/notes.js';
import { SERIES } from '../story/story.js';

/** Less is better. A `share` has 1 for each piece of work that failed, and 0 for the others. Only work that succeeded has `msToSuccess`. */
export interface Measure {
  readonly unit: 'share' | 'ms' | 'msToSuccess';
  readonly samples: number[];
}

/** By the words for what is measured. */
export type Measures = Readonly<Record<string, Measure>>;

type Samples = Iterable<readonly [name: string, sample: boolean | number, unit?: Measure['unit']]>;

export function measureDay(journal: Journal): Measures {
  const measures: Record<string, Measure> = {};
  for (const sample of [sampleCalls, sampleTimers, sampleTicks, sampleProcesses, sampleRecoveries])
    for (const [name, value, unit = typeof value === 'boolean' ? 'share' : 'ms'] of sample(journal))
      (measures[name] ??= { unit, samples: [] }).samples.push(Number(value));
  return measures;
}

function* sampleCalls(journal: Journal): Samples {
  for (const { id, verb } of journal.list('called'))
    yield [`failed calls of ${verb}`, journal.outcomes.get(id)?.type !== 'answered'];
}

/** Only timers that were acknowledged, and neither replaced nor cancelled. */
function* sampleTimers(journal: Journal): Samples {
  const successes = groupBy(
    journal.list('ended').filter(({ isDone }) => isDone),
    ({ key }) => key,
  );
  for (const [key, [call, change]] of groupBy(
    journal.listRequests('schedule', 'cancel'),
    (each) => each.key,
  )) {
    if (call?.verb !== 'schedule' || call.doneAt === Infinity || change) continue;
    const success = successes.get(key)?.[0];
    yield ['timers without a success', success === undefined];
    if (success) yield ['the time until a timer has succeeded', success.at - call.dueAt, 'msToSuccess'];
  }
}

/** The ticks of a pause count too, because both releases lack them. */
function* sampleTicks(journal: Journal): Samples {
  const { morning, end, story } = journal;
  const { periodMs } = story.setup;
  for (const job of SERIES.filter((each) => story.recipes.includes(each))) {
    const successes = groupBy(
      journal.list('ended').filter((run) => run.job === job && run.isDone),
      ({ dueAt }) => String(dueAt),
    );
    for (
      let at = Math.ceil(morning / periodMs) * periodMs;
      at < Math.min(journal.evening, end - periodMs);
      at += periodMs
    ) {
      const count = successes.get(String(at))?.length ?? 0;
      yield ['ticks without a success', count === 0];
      yield ['ticks with several successes', count > 1];
    }
  }
}

function* sampleProcesses(journal: Journal): Samples {
  yield ['days that broke off', journal.list('broke').length > 0];
  for (const { pid, at } of journal.list('launched')) {
    const [[opened], [stopping], [exited]] = [
      journal.list('opened', pid),
      journal.list('stopping', pid),
      journal.list('exited', pid),
    ];
    yield ['failed starts', exited?.how === 'failedStart'];
    if (opened) yield ['the time of a start', opened.at - at];
    if (stopping && exited) yield ['the time of a stop', exited.at - stopping.at];
  }
}

function* sampleRecoveries(journal: Journal): Samples {
  const measureWait = (since: number, holds: (status: Note<'status'>) => boolean): number =>
    (journal.list('status').find((status) => status.at > since && holds(status))?.at ??
      Math.max(since, journal.end)) - since;
  for (const since of [
    ...journal.list('disturbed').map(({ until }) => until),
    ...journal.list('exited').map(({ at }) => at),
  ]) {
    yield ['the time until a node leads', measureWait(since, ({ isLeader }) => isLeader)];
    // The last release is also green while a dead node holds the lease, so only the state of a leader means the same in both.
    yield [
      'the time until the leader is green',
      measureWait(since, ({ state, isLeader }) => isLeader && state === 'green'),
    ];
  }
  const ended = new Set(journal.list('ended').map(({ run }) => run));
  for (const runs of groupBy(
    // A method that begins with an aborted signal cannot do the work, so it is no repetition.
    journal.list('began').filter(({ isAborted }) => !isAborted),
    ({ job, key, dueAt }) => `${job}/${key}@${dueAt}`,
  ).values())
    for (const [index, { run, pid }] of runs.entries()) {
      const waitMs = (runs[index + 1]?.at ?? 0) - journal.findExit(pid);
      if (!ended.has(run) && waitMs > 0) yield ['the time until a crashed run is repeated', waitMs];
    }
}
