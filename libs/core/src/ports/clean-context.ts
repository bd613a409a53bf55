/**
 * An asynchronous context that belongs to no request (N9). Queues, timers and sockets are shared, and would otherwise pass the
 * `AsyncLocalStorage` of their first user, with its tenant and its transaction, to all later work.
 */
import { AsyncResource } from 'node:async_hooks';

/** This file is loaded before the application takes requests. */
const ROOT = new AsyncResource('NestCluster');

/** Calls `act` now. It, and all that it starts, sees no context of the caller. */
export function inCleanContext<Result>(act: () => Result): Result {
  return ROOT.runInAsyncScope(act);
}
