/** A ticket is an entry that expires. Its writer announces it with a message, on which each node lists the tickets that it has. */
import { TICKET_MS, type Note } from '../story/notes.js';
import { hasEngine } from '../story/story.js';
import { isCalm, isSteady, listWorking, measureSlack, RECOVERY_MS } from './calm.js';
import type { Findings } from './finding.js';
import type { Journal } from './journal.js';

/** Connected nodes have the same entries within this time. */
const SPREAD_MS = 1_000;

export function* findOvertakenWrites(journal: Journal): Findings {
  if (journal.story.setup.isUpdate) return;
  for (const { at, pid, cause, keys } of journal.list('checked')) {
    const since = journal.list('issued').find(({ key }) => key === cause)?.since ?? at;
    if (!keys.includes(cause) && isCalm(journal, since, at))
      yield { fault: 'a message overtakes a write', evidence: { at, pid, cause } };
  }
  for (const { at, pid, key, since } of journal.list('lacked'))
    if (isCalm(journal, since, at))
      yield { fault: 'a message overtakes an overwritten write', evidence: { at, pid, key } };
}

export function* findWrongExpiries(journal: Journal): Findings {
  if (journal.story.setup.isUpdate) return;
  const slackMs = SPREAD_MS + measureSlack(journal);
  for (const { at, pid, keys } of journal.list('checked'))
    for (const ticket of journal.list('issued')) {
      const isWrong = keys.includes(ticket.key)
        ? at > ticket.at + TICKET_MS + slackMs
        : at > ticket.at + slackMs && at < ticket.since + TICKET_MS - slackMs;
      if (isWrong && isProtected(journal, ticket, at))
        yield { fault: 'an entry expires at a wrong time', evidence: { at, pid, key: ticket.key } };
    }
}

/** Nothing was wrong but the clock of one node, which an engine or two other nodes outvote. */
function isProtected(journal: Journal, { since }: Note<'issued'>, at: number): boolean {
  const skew = journal.list('skewed').findLast((note) => note.at <= at && note.pid !== 0);
  const from = Math.min(since, skew && skew.until + RECOVERY_MS >= since ? skew.at : since);
  const needed = hasEngine(journal.story.setup) ? 1 : 3;
  return isSteady(journal, since, at, skew) && listWorking(journal, from, at).length >= needed;
}
