/** When the story gives the cluster no reason to fail or to be late. */
import type { Note } from '../story/notes.js';
import { hasEngine } from '../story/story.js';
import { overlaps, remember, type Journal, type Span } from './journal.js';

/** The table of times gives a cluster 20 s to notice a failure, and it then needs a moment to act. */
export const RECOVERY_MS = 25_000;
/** The same for a start, a stop or a change of the leader. */
const HANDOVER_MS = 6_000;
/** How long a node with more leader-only methods must have been up before the leader yields to it (L13). */
const PROVEN_MS = 30_000;
/** A leader hands over when its task has kept failing for so long. */
const FAILING_TASK_MS = 60_000;

/** What the usual latency of the day may add to a guaranteed time. */
export function measureSlack({ story }: Journal): number {
  return (story.setup.jitterMs ?? 100) + 15 * story.setup.latencyMs;
}

/** By how much two clocks may have differed. The nodes need some time to compare them again. */
export function measureSkew(journal: Journal, from: number, to = from): number {
  return journal
    .list('skewed')
    .filter(({ at, until }) => at <= to && findRecovery(journal, until) >= from)
    .reduce((sum, { byMs }) => sum + Math.abs(byMs), 0);
}

/** When the nodes have had their time to recover, without a further disturbance. */
function findRecovery(journal: Journal, since: number): number {
  return journal
    .list('disturbed')
    .reduce(
      (end, { at, until }) => (at <= end ? Math.max(end, until + RECOVERY_MS) : end),
      since + RECOVERY_MS,
    );
}

/** No fault has hit the network, the storage or a clock. */
export function isSteady(journal: Journal, from: number, to: number, except?: Note): boolean {
  return [...journal.list('disturbed'), ...journal.list('skewed')].every(
    (fault) => fault === except || fault.at > to || fault.until + RECOVERY_MS < from,
  );
}

/** Besides, no process came, went or was missing, no handler was in trouble, and no work was held. */
export function isCalm(journal: Journal, from: number, to: number): boolean {
  // A machine that may hold a process up for so long can cause each failure itself.
  if ((journal.story.setup.jitterMs ?? 0) > RECOVERY_MS) return false;
  return isSteady(journal, from, to) && !overlaps(listChanges(journal), from, to);
}

/** The processes that had started and were green before this span, and did not stop in it. */
export function listWorking(journal: Journal, from: number, to: number): Note<'launched'>[] {
  return journal
    .list('launched')
    .filter(({ pid }) => journal.findGreen(pid) <= from && journal.findStop(pid) > to);
}

/** Those processes were enough for a decision, and no other process went. */
export function canDecide(journal: Journal, from: number, to: number, gone: number): boolean {
  const isAlone = journal
    .list('exited')
    .every(({ pid, at }) => pid === gone || journal.findStop(pid) > to || at + RECOVERY_MS < from);
  const others = listWorking(journal, from, to).filter(({ pid, isHeld }) => pid !== gone && !isHeld);
  return isAlone && others.length >= (hasEngine(journal.story.setup) ? 1 : 2);
}

/** Only the workers have the listener of the catalog, so an API process ends its term for one of them. */
function listYields(journal: Journal): Note<'gave'>[] {
  if (journal.story.setup.catalog === undefined) return [];
  const launches = journal.list('launched');
  const hasProvenWorker = (at: number): boolean =>
    launches.some(
      (launch) => !launch.isApi && launch.at + PROVEN_MS <= at && journal.findStop(launch.pid) > at,
    );
  return launches
    .filter(({ isApi }) => isApi)
    .flatMap(({ pid }) => journal.list('gave', pid))
    .filter(({ right, at }) => right === 'feed' && hasProvenWorker(at));
}

function listHandoversOfTasks(journal: Journal): Note<'gave'>[] {
  const hasFailed = ({ pid, token, at }: Note<'gave'>): boolean => {
    const times = journal
      .list('chore', pid)
      .filter((note) => note.chore === 'task' && note.step === 'threw' && note.id === token && note.at <= at)
      .map((note) => note.at);
    return Math.max(...times) - Math.min(...times) >= FAILING_TASK_MS;
  };
  return journal.list('gave').filter((end) => end.right === 'feed' && hasFailed(end));
}

const listChanges = remember((journal): Span[] => {
  const launches = journal.list('launched');
  return [
    ...launches.map(({ at, pid, isHeld }): Span => [
      at,
      Math.min(isHeld ? Infinity : journal.findGreen(pid), journal.findExit(pid)) + HANDOVER_MS,
    ]),
    ...journal.list('exited').map(({ at, pid, how }, index): Span => {
      const replacedAt = launches[index + journal.story.setup.size]?.at ?? Infinity;
      return [journal.findStop(pid), Math.max(at, replacedAt) + (how === 'stop' ? HANDOVER_MS : RECOVERY_MS)];
    }),
    ...journal.listRequests('stepDown').map(({ at }): Span => [at, at + RECOVERY_MS]),
    ...[...listYields(journal), ...listHandoversOfTasks(journal)].map(({ at }): Span => [
      at,
      at + HANDOVER_MS,
    ]),
    ...journal.list('troubled').map(({ at, until }): Span => [at, until + HANDOVER_MS]),
  ];
});
