/** Events alternate and end at the truth. */
import { hasEngine } from '../story/story.js';
import { isSteady, measureSkew, RECOVERY_MS } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';

export function* findRepeatedEvents(journal: Journal): Findings {
  for (const turns of groupBy(journal.list('turned'), ({ pid, subject }) => `${pid} ${subject}`).values()) {
    const wrong = turns.find(({ isOn }, index) => isOn !== (index % 2 === 0));
    if (wrong) yield { fault: 'events do not alternate', evidence: wrong };
  }
}

export function* findWrongMembers(journal: Journal): Findings {
  const { survivors } = journal;
  for (const { pid, name: own } of survivors) {
    const view = new Map(journal.list('turned', pid).map(({ subject, isOn }) => [subject, isOn]));
    for (const { name } of journal.list('launched'))
      if (name !== own && (view.get(name) ?? false) !== survivors.some((other) => other.name === name))
        yield { fault: 'events leave a wrong list of members', evidence: { pid, name } };
  }
}

/** On an engine, a node is reported down only with a cause, which an outage is not, and the reason tells a shutdown from a failure. */
export function* findWrongDepartures(journal: Journal): Findings {
  if (!hasEngine(journal.story.setup)) return;
  for (const down of journal.list('turned').filter(({ reason }) => reason !== undefined)) {
    const [gone, namesake] = journal
      .list('launched')
      .filter(({ name, at }) => name === down.subject && at <= down.at);
    if (gone === undefined || namesake !== undefined) continue;
    const stop = journal.findStop(gone.pid);
    const [exit] = journal.list('exited', gone.pid);
    if (exit?.how === 'failedStart') continue;
    const isStopping = journal.list('stopping', gone.pid).some(({ at }) => at <= down.at);
    if (down.reason === 'left' && !isStopping)
      yield { fault: 'a node is reported as left without a shutdown', evidence: down };
    if (down.reason === 'failed' && isStopping && exit?.how === 'stop' && isSteady(journal, stop, down.at))
      yield { fault: 'a shutdown is reported as a failure', evidence: down };
    const since = down.at - RECOVERY_MS;
    const hasCause =
      stop <= down.at ||
      journal.isForgotten(since, down.at) ||
      measureSkew(journal, since, down.at) > 0 ||
      journal.listDisturbances(since, down.at).some(({ how }) => how !== 'outage');
    if (!hasCause) yield { fault: 'a running node is reported down', evidence: down };
  }
}

export function* findWrongGroups(journal: Journal): Findings {
  const pids = journal.survivors.map(({ pid }) => pid);
  for (const pid of pids) {
    const room = journal.list('listed', pid).findLast(({ what }) => what === 'room');
    if (room && room.items.toSorted().join() !== pids.map(String).toSorted().join())
      yield { fault: 'a group has wrong members in the evening', evidence: room };
  }
}
