/** The leader work and the locks that the current call belongs to. A task that outlives its work keeps the old token (L3). */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { LeaderWork } from './leader-term.js';
import { inCleanContext } from '../support/clean-context.js';
import type { Runtime } from '../support/runtime.js';

/** What a failed call has left behind stays fenced for so long, in milliseconds. */
const LEFT_BEHIND_MS = 60_000;

/** Keeps a running call from overwriting the writes of its successor (X8). */
export interface Fence {
  /** Throws if a successor may have begun. Undefined once the call has finished, because what it leaves behind is not its work. */
  check: (() => void) | undefined;
  /** Set if `check` may know too little. Returns a promise while it must ask first, which never rejects. */
  confirm?: (() => Promise<void> | undefined) | undefined;
  /** Whether a successor may still begin, although `check` passes. */
  readonly isInDoubt?: () => boolean;
  /** The work has learned from `isLeader()` that its node leads with this token. */
  readonly noteLead?: (token: number) => void;
  /** The election whose term the call belongs to. */
  readonly owner?: object;
  isEnded?: boolean;
}

/**
 * A call that fails after its loss was broken off. Its other branches, as under `Promise.all()`, still run, and stay fenced. That has a
 * limit, because a timer that the call has started looks like such a branch.
 */
export function endFence(fence: Fence, hasFailed: boolean, { mono }: Pick<Runtime, 'mono'>): void {
  const { check, confirm } = fence;
  fence.isEnded = true;
  if (hasFailed && (fence.isInDoubt?.() || isRefusing(fence))) {
    const until = mono() + LEFT_BEHIND_MS;
    fence.check = () => (mono() < until ? check?.() : undefined);
    fence.confirm = () => (mono() < until ? confirm?.() : undefined);
  } else fence.check = fence.confirm = undefined;
}

function isRefusing({ check }: Fence): boolean {
  try {
    check?.();
    return false;
  } catch {
    return true;
  }
}

/** A tick that nobody repeats. */
interface Tick {
  /** Whether a later call of its method is due. Undefined once that method has taken it. */
  isNextDue: (() => boolean) | undefined;
}

interface Context {
  /** By their owner, such as an election. The innermost one is the last. */
  readonly works: ReadonlyMap<object, LeaderWork>;
  readonly fences: readonly Fence[];
  readonly tick: Tick | undefined;
  onSignalUse: (() => void) | undefined;
}

const NO_WORKS: Context['works'] = new Map();
const NO_FENCES: Context['fences'] = [];

const storage = new AsyncLocalStorage<Context>();

/** `act`, and all that it starts, belongs to the work. */
export function runWork<Result>(owner: object, work: LeaderWork, act: () => Result, fence?: Fence): Result {
  const outer = storage.getStore();
  const works = new Map(outer?.works);
  works.delete(owner);
  return storage.run(extend(outer, fence, works.set(owner, work), outer?.tick), act);
}

/** Fences `act`, and all that it starts. */
export function runFenced<Result>(fence: Fence, act: () => Result): Result {
  const outer = storage.getStore();
  return storage.run(extend(outer, fence, outer?.works ?? NO_WORKS, outer?.tick), act);
}

/** For the writes of adapters. A cache or a session must follow what has happened, whoever holds the lock. */
export function unfenced<Result>(act: () => Result): Result {
  const outer = storage.getStore();
  return outer?.fences.length ? storage.run({ ...outer, fences: NO_FENCES }, act) : act();
}

/** `act` calls a leader-only method for a tick that nobody repeats. */
export function runTick<Result>(isNextDue: () => boolean, act: () => Result): Result {
  const outer = storage.getStore();
  return storage.run(extend(outer, undefined, outer?.works ?? NO_WORKS, { isNextDue }), act);
}

/** Only the first caller gets it, because the next leader may call other leader-only methods at any time. */
export function takeTick(): Tick['isNextDue'] {
  const tick = storage.getStore()?.tick;
  const isNextDue = tick?.isNextDue;
  if (tick) tick.isNextDue = undefined;
  return isNextDue;
}

/** Throws if the current call must not write. */
export function checkFences(): void {
  for (const { check } of storage.getStore()?.fences ?? NO_FENCES) check?.();
}

/** Returns a promise if a write of the current call must wait before `checkFences` can judge it. That promise never rejects. */
export function confirmFences(): Promise<unknown> | undefined {
  let waits: Promise<void>[] | undefined;
  for (const { confirm } of storage.getStore()?.fences ?? NO_FENCES) {
    const wait = confirm?.();
    if (wait) (waits ??= []).push(wait);
  }
  return waits && Promise.all(waits);
}

/** Makes a write at once, or when `checkFences` can judge it. */
export function afterFences<Result>(write: () => Promise<Result>): Promise<Result> {
  return confirmFences()?.then(write) ?? write();
}

/** `act` begins with `checkFences` of the current call, in whichever context it is called. */
export function withFences<Args extends unknown[], Result>(
  act: (...args: Args) => Result,
): (...args: Args) => Result {
  const check = bindFences();
  return check ? (...args) => (check(), act(...args)) : act;
}

/** The current work has learned that its node leads this election. */
export function noteLead(owner: object, token: number): void {
  for (const fence of storage.getStore()?.fences ?? NO_FENCES)
    if (fence.owner === owner) fence.noteLead?.(token);
}

/** `checkFences` of the current call, for a write that may have to wait. Undefined if it has none. */
export function bindFences(): (() => void) | undefined {
  const fences = storage.getStore()?.fences;
  return fences?.length ? () => fences.forEach(({ check }) => check?.()) : undefined;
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

export function currentWork(owner: object): LeaderWork | undefined {
  return storage.getStore()?.works.get(owner);
}

export function listCurrentWorks(): Iterable<LeaderWork> {
  return (storage.getStore()?.works ?? NO_WORKS).values();
}

/** The owners of the current work, from the innermost one. Last come those of handlers, also if these have ended. */
export function listCurrentOwners(): (object | undefined)[] {
  const { works = NO_WORKS, fences = NO_FENCES } = storage.getStore() ?? {};
  return [...fences.map(({ owner }) => owner), ...works.keys()].reverse();
}

/** Also true in a running handler of a term, which is fenced but is no piece of work. */
export function isInsideWork(owner: object): boolean {
  const context = storage.getStore();
  return (
    context?.works.has(owner) === true ||
    (context?.fences ?? NO_FENCES).some((each) => each.owner === owner && !each.isEnded)
  );
}

function extend(
  outer: Context | undefined,
  fence: Fence | undefined,
  works: Context['works'],
  tick: Tick | undefined,
): Context {
  // A call may start its own next call, which must neither collect fences without end nor inherit a loss.
  const fences = outer?.fences.filter(({ isEnded }) => !isEnded) ?? [];
  if (fence) fences.push(fence);
  return { works, fences, tick, onSignalUse: outer?.onSignalUse };
}
