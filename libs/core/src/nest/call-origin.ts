/** The timer or the listener from which the current call comes. Each replica makes such a call, where one process would make it once (L14). */
import { AsyncLocalStorage } from 'node:async_hooks';

export type TimerKind = 'cron' | 'interval' | 'timeout';

export type CallOrigin =
  /** A timer with a decorator. */
  | { readonly kind: 'decorated'; readonly noteWork?: NoteWork }
  /** A timer that the application has added to `SchedulerRegistry`. */
  | { readonly kind: TimerKind; readonly name: string; readonly noteWork?: NoteWork }
  /** A listener, with the type of its event. */
  | { readonly kind: 'listener'; readonly name: string; readonly type: string }
  /** A handler of a message, which may have been published or sent to this node alone. */
  | { readonly kind: 'message'; readonly name: string; readonly describe: () => string };

/** Told when the call does leader work in this election. */
type NoteWork = (election: object) => void;

const storage = new AsyncLocalStorage<CallOrigin>();
let isNeeded = false;

/** Until an application asks for origins, its events and messages do not pay for them. */
export function trackOrigins(): void {
  isNeeded = true;
}

/** `act`, and all that it starts, comes from this origin. */
export function runFrom<Result>(origin: CallOrigin, act: () => Result): Result {
  return isNeeded ? storage.run(origin, act) : act();
}

export function currentOrigin(): CallOrigin | undefined {
  return isNeeded ? storage.getStore() : undefined;
}
