/** Work that ends with an abort signal. */
import { inBackground, NODE_RUNTIME, type Runtime } from './runtime.js';
import { afterWaiting } from './wait-clock.js';

/**
 * Runs the work with a signal that aborts as soon as one of the given signals does. Removes its listeners at
 * the end. With `AbortSignal.any`, a long-lived signal would keep each combined one that still has a listener.
 */
export async function withAnySignal<Result>(
  signals: readonly AbortSignal[],
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const links = signals.map((signal) => ({ signal, abort: () => controller.abort(signal.reason) }));
  try {
    for (const { signal, abort } of links) {
      signal.addEventListener('abort', abort, { once: true });
      if (signal.aborted) abort();
    }
    return await work(controller.signal);
  } finally {
    for (const { signal, abort } of links) signal.removeEventListener('abort', abort);
  }
}

/**
 * A signal that aborts as soon as one of the given signals does. They must be short-lived, because it stays
 * referenced by them. With `AbortSignal.any`, Node would keep each signal with a listener until one of them aborts.
 */
export function eitherSignal(...signals: readonly AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) controller.abort(signal.reason);
    signal.addEventListener('abort', () => controller.abort(signal.reason), { once: true });
  }
  return controller.signal;
}

/** Runs the work with a signal that aborts with the given one, and also when the work has ended. */
export async function withOwnSignal<Result>(
  parent: AbortSignal,
  work: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const controller = new AbortController();
  const abort = (): void => controller.abort(parent.reason);
  parent.addEventListener('abort', abort, { once: true });
  if (parent.aborted) abort();
  try {
    return await work(controller.signal);
  } finally {
    parent.removeEventListener('abort', abort);
    controller.abort();
  }
}

/** Settles like the work, or rejects when the signal aborts. The work itself continues. */
export function orAborted<Result>(work: PromiseLike<Result>, signal: AbortSignal): Promise<Result> {
  return new Promise((resolve, reject) => {
    const abort = (): void =>
      reject(signal.reason instanceof Error ? signal.reason : new Error('the request was aborted'));
    const settleBy =
      <Outcome>(settle: (outcome: Outcome) => void) =>
      (outcome: Outcome): void => {
        signal.removeEventListener('abort', abort);
        settle(outcome);
      };
    work.then(settleBy(resolve), settleBy(reject));
    // Work that has already settled comes first.
    if (signal.aborted) queueMicrotask(abort);
    else signal.addEventListener('abort', abort);
  });
}

/**
 * Sends a request with a signal that aborts after `ms`, or as soon as one of the given signals does. Rejects then. `who`
 * is the name of the system in the error.
 */
export function answerWithin<Answer>(
  ms: number,
  who: string,
  request: (signal: AbortSignal) => Promise<Answer>,
  signals: readonly AbortSignal[] = [],
  runtime: Runtime = NODE_RUNTIME,
): Promise<Answer> {
  return requestWithin(ms, `${who} did not answer`, request, inBackground(runtime), signals);
}

/** Like `answerWithin`, with any timers. The error begins with `failure`. The time for which the event loop is blocked does not count. */
export async function requestWithin<Answer>(
  ms: number,
  failure: string,
  request: (signal: AbortSignal) => Promise<Answer>,
  timers: Pick<Runtime, 'mono' | 'after'>,
  signals: readonly AbortSignal[] = [],
): Promise<Answer> {
  const timeout = new AbortController();
  const callOff = afterWaiting(ms, () => timeout.abort(new Error(`${failure} within ${ms} ms`)), timers);
  const send = (signal: AbortSignal): Promise<Answer> => orAborted(request(signal), signal);
  try {
    // Most requests need no further signal, which takes time to create.
    return await (signals.length === 0
      ? send(timeout.signal)
      : withAnySignal([timeout.signal, ...signals], send));
  } finally {
    callOff();
  }
}

/** Settles like the work, or resolves with undefined when the signal aborts. */
export async function untilAborted<Result>(
  work: PromiseLike<Result>,
  signal: AbortSignal,
): Promise<Result | undefined> {
  try {
    return await orAborted(work, signal);
  } catch (error) {
    if (!signal.aborted) throw error;
    return undefined;
  }
}

/** Like `AbortSignal.timeout`, by the timers of this runtime. */
export function timeoutSignal(ms: number, runtime: Runtime): AbortSignal {
  const controller = new AbortController();
  runtime.background(ms, () => controller.abort(new Error(`no answer within ${ms} ms`)));
  return controller.signal;
}
