/**
 * The leader work that the current call belongs to. Before Node 24, each `AsyncLocalStorage` in use slows down every promise of the
 * process, so all elections share one. A task that outlives its work must keep the old token (L3). Only the garbage collector knows
 * when no such task is left, and the storage can be switched off.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { LeaderWork } from './leader-term.js';
import { inCleanContext } from '../../ports/clean-context.js';

interface Context {
  /** By election. */
  readonly works: ReadonlyMap<object, LeaderWork>;
  /** Shared by all contexts, so it is collected with the last one. */
  readonly use: object;
  onSignalUse: (() => void) | undefined;
}

const storage = new AsyncLocalStorage<Context>();
let lastUse: WeakRef<object> | undefined;
const uses = new FinalizationRegistry<WeakRef<object>>((ended) => {
  // New work may have begun since the collection.
  if (ended === lastUse) storage.disable();
});

/** `act`, and all that it starts, belongs to the work. */
export function runWork<Result>(election: object, work: LeaderWork, act: () => Result): Result {
  const outer = storage.getStore();
  const works = new Map(outer?.works).set(election, work);
  return storage.run({ works, use: lastUse?.deref() ?? beginUse(), onSignalUse: outer?.onSignalUse }, act);
}

/** Calls back if the current work, or work that it starts, takes a signal. Such work may return before it is done. */
export function watchSignalUse(onSignalUse: () => void): void {
  const context = storage.getStore();
  if (context) context.onSignalUse = onSignalUse;
}

export function noteSignalUse(): void {
  storage.getStore()?.onSignalUse?.();
}

/** `act` sees the current work, and nothing else of the caller's context. */
export function keepOnlyWork<Result>(act: () => Result): Result {
  const context = storage.getStore();
  return inCleanContext(() => (context ? storage.run(context, act) : act()));
}

export function currentWork(election: object): LeaderWork | undefined {
  return storage.getStore()?.works.get(election);
}

function beginUse(): object {
  const use = {};
  lastUse = new WeakRef(use);
  uses.register(use, lastUse);
  return use;
}
