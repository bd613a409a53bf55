/** What a campaign must have met. A rule proves nothing while its situation never arises. */
import type { Journal } from './journal.js';
import { findEnd } from './rights.js';
import { listRuns } from './runs.js';

const wasAborted = (code: string) => (journal: Journal) =>
  journal.list('aborted').some((note) => note.code === code);
const wasRefused = (code: string) => (journal: Journal) =>
  journal.list('refused').some((note) => note.code === code);
const wasLost = (start: string) => (journal: Journal) =>
  journal.list('lost').some(({ right }) => right.startsWith(start));

export const RARE_EVENTS: Readonly<Record<string, (journal: Journal) => boolean>> = {
  'a lock is lost': wasLost('import'),
  'a permit is lost': wasLost('export'),
  'a holder crashes with its lock': (journal) =>
    journal
      .list('took')
      .some(
        (grant) =>
          grant.right === 'wallet' &&
          journal.list('exited', grant.pid).some(({ at }) => at === findEnd(journal, grant)),
      ),
  'a rate limit refuses a call': (journal) =>
    journal.listRequests('tryQuote').some(({ result }) => result === false),
  'a request loses its node': wasRefused('CLUSTER_NODE_DOWN'),
  'a run times out': wasAborted('CLUSTER_CALL_TIMEOUT'),
  'a run loses its leader': wasAborted('CLUSTER_NOT_LEADER'),
  'a run is cancelled': (journal) =>
    journal.listRequests('cancel').some(({ result }) => result === 'running'),
  'a run succeeds after its abort': (journal) =>
    listRuns(journal).some(({ result, abortedAt }) => result === 'done' && abortedAt < Infinity),
  'a run crashes with its node': (journal) =>
    listRuns(journal).some(({ result, endedAt }) => result === 'open' && endedAt < journal.end),
  'a run waits 30 s behind its decorators': (journal) =>
    journal.story.setup.guards.length > 0 &&
    listRuns(journal).some(({ key, at, dueAt }) => key.startsWith('batch') && at > dueAt + 30_000),
  'a run is postponed': (journal) => listRuns(journal).some(({ postponedMs }) => postponedMs),
  'a key has a backlog of 30 s': (journal) =>
    listRuns(journal).some(({ tenant, at, dueAt }) => tenant && at > dueAt + 30_000),
  'a tick uses up its retries': (journal) =>
    journal.list('failed').some(({ attempt, isRepeated }) => attempt > 1 && !isRepeated),
  'one replica fails alone': (journal) =>
    journal.list('failed').some(({ at, pid }) => journal.was('troubled', at, at, pid)),
  'a refused update takes effect': (journal) =>
    (journal.list('saw').at(-1)?.count ?? 0) >
    journal.listRequests('count').filter(({ result }) => result).length,
  'a cached value is outdated in an outage': (journal) =>
    journal
      .listRequests('fill', 'evict')
      .some(
        ({ at, result }) => result && journal.listDisturbances(at, at).some(({ how }) => how === 'outage'),
      ),
  'a paused leader wakes beside its successor': (journal) =>
    journal.list('blocked').some(({ at, until, pid }) => {
      const [before, after] = [at, until].map((time) => journal.list('led').findLast((led) => led.at < time));
      return before?.pid === pid && after?.pid !== pid;
    }),
  'a node leads during its start': (journal) =>
    journal.list('opened').some(({ at, pid }) => journal.list('led', pid).some((led) => led.at < at)),
  'a node stops during a fault': (journal) =>
    journal.list('stopping').some(({ at }) => journal.was('disturbed', at, at)),
  'a tick runs by a wrong clock': (journal) =>
    journal.list('began').some(({ at, dueAt, isManual }) => at < dueAt && !isManual),
  'an event is given up': (journal) => journal.list('gaveUp').length > 0,
  'a listener gets a key that was gone before its node started': (journal) =>
    journal.list('item').some(({ step, key, pid }, _, all) => {
      const isSeen = (): boolean =>
        all.some((each) => each.step === 'seen' && each.pid === pid && each.key === key);
      return step === 'ended' && !isSeen();
    }),
  'the engine forgets a run': (journal) =>
    journal.list('began').some(({ at }) => journal.isForgotten(at, at)),
};
