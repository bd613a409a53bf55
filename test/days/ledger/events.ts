/** Events alternate and end at the truth. Messages and forwarded calls arrive at most once. */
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

export function* findWrongMessages(journal: Journal): Findings {
  const senders = new Map(journal.list('called').map(({ id, pid }) => [id, pid]));
  for (const heard of groupBy(journal.list('heard'), ({ pid, id }) => `${pid} ${senders.get(id)}`).values()) {
    const wrong = heard.find(({ id }, index) => id <= (heard[index - 1]?.id ?? 0));
    if (wrong) yield { fault: 'a message arrives twice or out of order', evidence: wrong };
  }
  for (const call of journal.listRequests('forward')) {
    const { length } = journal.list('served').filter(({ id }) => id === call.id);
    if (length > 1 || (length === 0 && call.doneAt < Infinity))
      yield { fault: `a forwarded call runs ${length} times`, evidence: call };
  }
}
