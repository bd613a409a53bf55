/** In a calm each call succeeds and each message arrives. Nothing arrives twice. */
import type { Note, Verb } from '../story/notes.js';
import { isCalm, isSteady, listWorking, measureSlack } from './calm.js';
import type { Findings } from './finding.js';
import { groupBy, type Journal } from './journal.js';
import { namesOverload } from './overload.js';

/** Refusals that say nothing about the health of the cluster. */
const ORDINARY: Partial<Record<Verb, readonly string[]>> = {
  deposit: ['CLUSTER_LOCK_TAKEN'],
  export: ['CLUSTER_LOCK_TAKEN', 'USER_LEFT'],
  quote: ['CLUSTER_RATE_LIMITED', 'USER_LEFT'],
  balance: ['CLUSTER_NOT_LEADER'],
  sign: ['CLUSTER_NOT_LEADER'],
  watch: ['CLUSTER_NOT_LEADER'],
};
const DELIVERY_MS = 1_000;

export function isOrdinaryRefusal(verb: Verb, code: string): boolean {
  return ORDINARY[verb]?.includes(code) === true;
}

export function* findFailedCalls(journal: Journal): Findings {
  for (const call of journal.list('called')) {
    const outcome = journal.outcomes.get(call.id);
    if (outcome?.type !== 'refused') continue;
    const { code, at } = outcome;
    const evidence = { ...call, code };
    const isLeader =
      code === 'CLUSTER_NOT_LEADER' &&
      journal.list('status', call.pid).findLast((status) => status.at <= at)?.isLeader;
    if (isOrdinaryRefusal(call.verb, code) && !isLeader) continue;
    if (namesOverload(journal, code, call.at, at) || endsWithItsRun(journal, call, outcome)) continue;
    if (!code.startsWith('CLUSTER_'))
      yield { fault: `${call.verb} throws ${code.split('\n', 1).join()}`, evidence };
    else if (isCalm(journal, call.at, at)) yield { fault: `${call.verb} fails in a calm`, evidence };
  }
}

/** A wait for a lock ends when its run is aborted, as when a user cancels that. Only the call of a run has no time. */
function endsWithItsRun(journal: Journal, call: Note<'called'>, { code, at }: Note<'refused'>): boolean {
  return (
    call.dueAt === 0 &&
    journal
      .list('aborted', call.pid)
      .some((abort) => abort.code === code && abort.at >= call.at && abort.at <= at)
  );
}

export function* findWrongMessages(journal: Journal): Findings {
  const sources = new Map(journal.list('called').map(({ id, pid, verb }) => [id, `${pid} ${verb}`]));
  for (const heard of groupBy(journal.list('heard'), ({ pid, id }) => `${pid} ${sources.get(id)}`).values()) {
    const wrong = heard.find(({ id }, index) => id <= (heard[index - 1]?.id ?? 0));
    if (wrong) yield { fault: 'a message arrives twice or out of order', evidence: wrong };
  }
  for (const call of journal.listRequests('forward', 'refund', 'request', 'stream')) {
    const { length } = journal.list('served').filter(({ id }) => id === call.id);
    if (length > 1 || (length === 0 && call.doneAt < Infinity))
      yield { fault: `a request runs ${length > 1 ? 'twice' : 'nowhere'}`, evidence: call };
  }
}

export function* findLostMessages(journal: Journal): Findings {
  const arrivals = groupBy(journal.list('heard'), ({ id }) => String(id));
  for (const call of journal.listRequests('publish', 'send', 'ask')) {
    const dueAt = call.at + DELIVERY_MS + measureSlack(journal);
    if (dueAt > journal.end || call.doneAt === Infinity || !isCalm(journal, call.at, dueAt)) continue;
    const reached =
      call.verb === 'ask'
        ? call.result
        : arrivals.get(String(call.id))?.filter(({ at }) => at <= dueAt).length;
    if (reached !== listWorking(journal, call.at, dueAt).length)
      yield { fault: 'a message is lost in a calm', evidence: call };
  }
}

/** Other nodes may come and go meanwhile. A message between two that have arrived is lost only by a fault. */
export function* findSkippedMessages(journal: Journal): Findings {
  const listeners = groupBy(journal.list('heard'), ({ pid }) => String(pid))
    .values()
    .toArray();
  for (const sent of groupBy(journal.listRequests('publish'), ({ pid }) => String(pid)).values())
    for (const heard of listeners) {
      const arrivals = new Map(heard.map((note) => [note.id, note]));
      for (const [index, call] of sent.entries()) {
        const before = sent[index - 1];
        if (!before || !arrivals.has(before.id) || arrivals.has(call.id) || call.doneAt === Infinity)
          continue;
        const later = sent.slice(index).find(({ id }) => arrivals.has(id));
        const arrival = later && arrivals.get(later.id);
        if (arrival && isSteady(journal, before.at, arrival.at))
          yield { fault: 'a message is skipped', evidence: { ...call, to: arrival.pid } };
      }
    }
}
