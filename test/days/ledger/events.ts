/** Events alternate and end at the truth. */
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

export function* findWrongGroups(journal: Journal): Findings {
  const pids = journal.survivors.map(({ pid }) => pid);
  for (const pid of pids) {
    const room = journal.list('listed', pid).findLast(({ what }) => what === 'room');
    if (room && room.items.toSorted().join() !== pids.map(String).toSorted().join())
      yield { fault: 'a group has wrong members in the evening', evidence: room };
  }
}
