/**
 * How the cluster calls the application's code (N9). A returned promise or Observable is work until it ends.
 *
 *   code                                       context         its Observable
 *   a handler or a run, which we start         clean           `callHandler` subscribes, and drops the values
 *   a callback or a method that has a caller   the caller's    `holdObservable` subscribes, and passes the values on
 */
import { ClusterError } from '@nest-cluster/protocol';
import { isObservable, Observable, tap, type Subscriber } from 'rxjs';
import { inCleanContext } from '../support/clean-context.js';
import { NODE_RUNTIME } from '../support/runtime.js';
import { isObject, isPromiseLike } from '../support/unknown-value.js';
import { TextLogger } from '../telemetry/text-logger.js';

/** An Observable is unsubscribed when the signal aborts. Signals are costly, so it is read only for an Observable. */
export interface Abortable {
  readonly signal: AbortSignal;
}

/** Maximum number of values that wait for the caller to subscribe. */
const EARLY_VALUES_MAX = 100_000;

/** Calls a handler in a clean context. Throws what it throws. Returns a promise of its end, or undefined if it has ended. */
export function callHandler(handler: () => unknown, owner?: Abortable): Promise<void> | undefined {
  return inCleanContext(() => endOf(handler(), owner));
}

/** The end of the work that a handler has returned, for callers that open a span or leader work inside the clean context. */
export function endOf(result: unknown, owner?: Abortable): Promise<void> | undefined {
  if (isPromiseLike(result)) return Promise.resolve(result).then((value) => endOf(value, owner));
  if (!isObservable(result)) return undefined;
  const source = owner ? failOnAbort(result, owner.signal) : result;
  return new Promise((complete, error) => source.subscribe({ complete, error }));
}

/** Whether the work has only stopped as its signal asked. Node's functions wrap the reason in an `AbortError`. */
export function isAbortOf(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted) return false;
  return error === signal.reason || (isObject(error) && Reflect.get(error, 'cause') === signal.reason);
}

/** Gets an error that no caller receives. */
type Unheard = (error: unknown) => void;

/** Knows whether a caller waits for it, because `await` calls `then` of a subclass. */
class WatchedPromise<Value> extends Promise<Value> {
  #hasCaller = false;

  static override get [Symbol.species](): PromiseConstructor {
    return Promise;
  }

  // oxlint-disable-next-line unicorn/no-thenable
  override then<Done = Value, Failed = never>(
    done?: ((value: Value) => Done | PromiseLike<Done>) | null,
    failed?: ((error: unknown) => Failed | PromiseLike<Failed>) | null,
  ): Promise<Done | Failed> {
    this.#hasCaller = true;
    return super.then(done, failed);
  }

  catchUnheard(unheard: Unheard): void {
    void super.then(undefined, (error: unknown) =>
      NODE_RUNTIME.soon(() => this.#hasCaller || unheard(error)),
    );
  }
}

/** Settles like `work`. An error that no caller takes goes to `unheard`, and does not end the process. */
export function watchUnheard<Value>(work: Promise<Value>, unheard: Unheard): Promise<Value> {
  const promise = new WatchedPromise<Value>((resolve, reject) => void work.then(resolve, reject));
  promise.catchUnheard(unheard);
  return promise;
}

/** Holds the Observable under a new lock or lease. */
type Again = (source: Observable<unknown>) => Promise<Observable<unknown>>;

/** Returns or throws what `work` does, and calls `finish` once when all of it has ended. */
export function callHeld<Result>(
  work: () => Result,
  owner: Abortable,
  again: Again,
  finish: (hasFailed?: boolean) => void,
  unheard?: Unheard,
): Result {
  const returned = (value: unknown): unknown => {
    if (!isObservable(value)) {
      finish();
      return value;
    }
    const { values, ended } = holdObservable(value, owner.signal, again, unheard);
    void ended.then(() => finish());
    return values;
  };
  const threw = (error: unknown): never => {
    finish(true);
    throw error;
  };
  try {
    const result = work();
    if (!isPromiseLike(result)) return returned(result) as Result;
    // Some query builders run their query at each call of `then`, so only this promise may call it.
    const ended = Promise.resolve(result).then(returned, threw);
    // Work that nothing awaits is aborted with its lease, and that must not end the process.
    const promise = watchUnheard(ended, (error) => {
      if (isAbortOf(owner.signal, error)) return;
      new TextLogger('Cluster').reportFailure('leader work that nothing awaits failed', error);
      unheard?.(error);
    });
    return promise as Result;
  } catch (error) {
    return threw(error);
  }
}

export interface HeldObservable {
  /** What the caller gets in place of the source. */
  readonly values: Observable<unknown>;
  /** Resolves when the source has ended or was unsubscribed. Never rejects. */
  readonly ended: Promise<void>;
}

/**
 * Subscribes at once, under the lock or lease under which the method has made the Observable. The first subscriber gets the values
 * of this subscription, and can end it. Each further one, such as that of `retry()`, needs a new lock or lease.
 */
export function holdObservable(
  source: Observable<unknown>,
  signal: AbortSignal,
  again: Again,
  unheard?: Unheard,
): HeldObservable {
  const early: ((subscriber: Subscriber<unknown>) => void)[] = [];
  let first: Subscriber<unknown> | undefined;
  const pass = (notify: (typeof early)[number]): unknown => (first ? notify(first) : early.push(notify));
  const checkRoom = (): void => {
    if (early.length >= EARLY_VALUES_MAX)
      throw new ClusterError(
        'CLUSTER_BUSY',
        `${EARLY_VALUES_MAX} values of an Observable wait; subscribe to it`,
      );
  };
  const subscription = failOnAbort(source, signal)
    .pipe(tap(checkRoom))
    .subscribe({
      next: (value) => pass((subscriber) => subscriber.next(value)),
      complete: () => pass((subscriber) => subscriber.complete()),
      error: (error: unknown) => {
        pass((subscriber) => subscriber.error(error));
        // The signal of a lock also aborts at the release that follows this error.
        if (signal.aborted) return;
        NODE_RUNTIME.soon(() => {
          if (first !== undefined) return;
          new TextLogger('Cluster').reportFailure('an Observable without a subscriber failed', error);
          unheard?.(error);
        });
      },
    });
  const values = new Observable((subscriber) => {
    if (first) {
      // A subscriber that has left meanwhile ends the new subscription at once.
      again(source).then(
        (held) => held.subscribe(subscriber),
        (error: unknown) => subscriber.error(error),
      );
      return undefined;
    }
    first = subscriber;
    for (const notify of early.splice(0)) notify(subscriber);
    return subscription;
  });
  return { values, ended: new Promise((resolve) => subscription.add(() => resolve())) };
}

function failOnAbort(source: Observable<unknown>, signal: AbortSignal): Observable<unknown> {
  return new Observable((subscriber) => {
    const abort = (): void => subscriber.error(signal.reason);
    if (signal.aborted) return abort();
    signal.addEventListener('abort', abort, { once: true });
    subscriber.add(() => signal.removeEventListener('abort', abort));
    return source.subscribe(subscriber);
  });
}
