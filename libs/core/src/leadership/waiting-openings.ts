/** The open elections whose work waits for the current call, also on the nodes that have forwarded it (L20). */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isInsideWork, listCurrentOwners } from './current-work.js';
import { NamedLeadership } from './named-leadership.js';

const forwarded = new AsyncLocalStorage<readonly string[]>();

/** The ids of those openings. */
export function listWaitingOpenings(): string[] {
  const own = listCurrentOwners().flatMap((owner) =>
    owner instanceof NamedLeadership && isInsideWork(owner) ? (owner.openingId ?? []) : [],
  );
  return [...new Set([...(forwarded.getStore() ?? []), ...own])];
}

/** `act` runs a forwarded call, for which the work of these openings waits. */
export function runForOpenings<Result>(ids: readonly string[] | undefined, act: () => Result): Result {
  return ids === undefined ? act() : forwarded.run(ids, act);
}
