/** The timer or the listener from which the current call comes. Each replica makes such a call, where one process would make it once (L14). */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Publication } from '../planes/index.js';

/**
 * A timer or a listener that removes itself does so on the leader before the calls of the followers arrive, and nothing tells those from
 * the calls of a new one with that name. So it still counts for this time after it has last fired, in milliseconds.
 */
export const REMOVED_MS = 30_000;

export type TimerKind = 'cron' | 'interval' | 'timeout';

type Trigger =
  /** A timer with a decorator. */
  | { readonly kind: 'decorated'; readonly noteWork?: NoteWork }
  /** A timer that the application has added to `SchedulerRegistry`. */
  | { readonly kind: TimerKind; readonly name: string; readonly noteWork?: NoteWork }
  /** A listener, with the type of its event. */
  | { readonly kind: 'listener'; readonly name: string; readonly type: string }
  /** A handler of a published message. */
  | { readonly kind: 'message'; readonly name: string; readonly publication: Publication }
  /** A handler of a request, or of a message to this node alone. */
  | { readonly kind: 'single' }
  /** A handler of a message from a node of 0.9.0, which does not say who gets it. */
  | { readonly kind: 'former' };

/** `within` is the election or the lock that has let only this node go on. */
export type CallOrigin = Trigger & { readonly within?: object };

/** Told when the call does leader work in this election. */
type NoteWork = (election: object) => void;

const storage = new AsyncLocalStorage<CallOrigin>();
const sharing = new AsyncLocalStorage<true>();
let isNeeded = false;

/** Until an application asks for origins, its events and messages do not pay for them. */
export function trackOrigins(): void {
  isNeeded = true;
}

/** `act`, and all that it starts, comes from this origin. */
export function runFrom<Result>(origin: CallOrigin, act: () => Result): Result {
  return isNeeded ? storage.run(origin, act) : act();
}

/** The other replicas have the timer or listener too, but this election or lock keeps them from `act`. */
export function runAlone<Result>(within: object, act: () => Result): Result {
  const origin = currentOrigin();
  return origin ? storage.run({ ...origin, within }, act) : act();
}

/** `act` delivers an event of the emitter that all nodes get. */
export function runShared<Result>(act: () => Result): Result {
  return isNeeded ? sharing.run(true, act) : act();
}

export function isSharedEvent(): boolean {
  return isNeeded && sharing.getStore() === true;
}

export function currentOrigin(): CallOrigin | undefined {
  return isNeeded ? storage.getStore() : undefined;
}
