/** The timer or the listener from which the current call comes. Each replica makes such a call, where one process would make it once (L14). */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Publication } from '../channels/bus/publications.js';

export type TimerKind = 'cron' | 'interval' | 'timeout';

/** `since` is the monotonic time at which it was set up, as `dateSetUp` gives it. */
type Trigger =
  /** A timer with a decorator. Its name is the same on all nodes, unlike the one that Nest makes up. */
  | { readonly kind: 'decorated'; readonly name: string; readonly noteWork?: NoteWork }
  /** A timer that the application has added to `SchedulerRegistry`. */
  | { readonly kind: TimerKind; readonly name: string; readonly since: number; readonly noteWork?: NoteWork }
  /** A listener, with the type of its event. */
  | { readonly kind: 'listener'; readonly name: string; readonly type: string; readonly since?: number }
  /** A handler of a published message. */
  | { readonly kind: 'message'; readonly name: string; readonly publication: Publication }
  /** A handler of a request, or of a message to this node alone. */
  | { readonly kind: 'single' }
  /** A handler of a message from a node of 0.9.0, which does not say who gets it. */
  | { readonly kind: 'former' };

/** What a run leaves behind, such as a consumer of a queue, makes calls that the other replicas do not. */
interface Run {
  readonly isEnded?: boolean;
}

/** `within` is the election or the lock that has let only this node go on. The origin ends with its `run`, if it has one. */
export type CallOrigin = Trigger & { readonly within?: object; readonly run?: Run | undefined };

interface HeldLock {
  readonly isHeld: boolean;
}

interface Context {
  readonly origin: CallOrigin;
  readonly firing: number;
  /** The locks that keep the other replicas from going on. */
  locks?: Set<HeldLock>;
}

const ONLY_HERE: CallOrigin = { kind: 'single' };

/** Told when the call does leader work in this election. */
type NoteWork = (election: object) => void;

const storage = new AsyncLocalStorage<Context>();
const sharing = new AsyncLocalStorage<true>();
const awaiting = new AsyncLocalStorage<true>();
let isNeeded = false;
let firings = 0;

/** Until an application asks for origins, its events and messages do not pay for them. */
export function trackOrigins(): void {
  isNeeded = true;
}

/** `act`, and all that it starts, comes from this origin. */
export function runFrom<Result>(origin: CallOrigin, act: () => Result): Result {
  return isNeeded ? storage.run({ origin, firing: ++firings }, act) : act();
}

/** The number of ticks, events and messages that have begun in this process. */
export function countFirings(): number {
  return firings;
}

/** The result of `countFirings` when the origin of the current call began. */
export function currentFiring(): number {
  return storage.getStore()?.firing ?? Infinity;
}

/** The other replicas have the timer or listener too, but this election or lock keeps them from `act`. */
export function runAlone<Result>(within: object, act: () => Result, run?: Run): Result {
  const origin = currentOrigin();
  return origin ? storage.run({ origin: { ...origin, within, run }, firing: currentFiring() }, act) : act();
}

/** Like `runAlone`, for a caller that goes on by itself. The result takes the lock that this caller has got, and the end of that lock. */
export function prepareAlone(): (lock: HeldLock, ended: Promise<void>) => void {
  const context = isNeeded ? storage.getStore() : undefined;
  return (lock, ended) => {
    if (context === undefined) return;
    const locks = (context.locks ??= new Set()).add(lock);
    void ended.then(() => locks.delete(lock));
  };
}

/** `act` delivers an event of the emitter that all nodes get. */
export function runShared<Result>(act: () => Result): Result {
  return isNeeded ? sharing.run(true, act) : act();
}

export function isSharedEvent(): boolean {
  return isNeeded && sharing.getStore() === true;
}

/** `act` is the run of a cron job with `waitForCompletion`, for which Nest's shutdown waits. */
export function runAwaited<Result>(act: () => Result): Result {
  return awaiting.run(true, act);
}

export function isAwaitedRun(): boolean {
  return isNeeded && awaiting.getStore() === true;
}

/**
 * When a timer or a listener that is added now counts as set up. What the start adds is as old as its process, and what a timer or a
 * listener adds is as old as that, because the other replicas add it too, however much earlier.
 */
export function dateSetUp(now: number, isStarting: boolean): number {
  const origin = storage.getStore()?.origin;
  if (isStarting) return -Infinity;
  return origin === undefined || origin.kind === 'single' ? now : dateOrigin(origin);
}

export function dateOrigin(origin: CallOrigin): number {
  return ('since' in origin ? origin.since : undefined) ?? -Infinity;
}

export function currentOrigin(): CallOrigin | undefined {
  const context = isNeeded ? storage.getStore() : undefined;
  const isAlone = context?.origin.run?.isEnded || context?.locks?.values().some(({ isHeld }) => isHeld);
  return isAlone ? ONLY_HERE : context?.origin;
}
