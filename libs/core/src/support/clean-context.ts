/**
 * An asynchronous context that belongs to no request (N9). Queues, timers and sockets are shared, and would otherwise pass the
 * `AsyncLocalStorage` of their first user, with its tenant and its transaction, to all later work.
 */
import { AsyncResource } from 'node:async_hooks';

const createScope = (): AsyncResource => new AsyncResource('NestCluster');
/** This file is loaded before the application takes requests. */
const ROOT = createScope();

/** Calls `act` now. It, and all that it starts, sees no context of the caller. */
export function inCleanContext<Result>(act: () => Result): Result {
  // With `--no-async-context-frame`, `enterWith()` writes to the current scope, so calls cannot share one.
  return ROOT.runInAsyncScope(createScope).runInAsyncScope(act);
}
