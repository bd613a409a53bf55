/**
 * The leader work that the current call belongs to. Before Node 24, each `AsyncLocalStorage` in use slows down every promise of the
 * process. So all elections share one, and it is off while no work runs.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { LeaderWork } from './leader-term.js';

const storage = new AsyncLocalStorage<ReadonlyMap<object, LeaderWork>>();
const running = new Set<LeaderWork>();

/** `act`, and all that it starts, belongs to the work until `endWork`. */
export function runWork<Result>(election: object, work: LeaderWork, act: () => Result): Result {
  running.add(work);
  return storage.run(new Map(storage.getStore()).set(election, work), act);
}

export function endWork(work: LeaderWork): void {
  running.delete(work);
  if (running.size === 0) storage.disable();
}

/** A timer that outlives its work belongs to none, whether or not other work keeps the storage on. */
export function currentWork(election: object): LeaderWork | undefined {
  const work = storage.getStore()?.get(election);
  return work !== undefined && running.has(work) ? work : undefined;
}
