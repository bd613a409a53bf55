/**
 * Connects a run of a job with the `@WithLock()` and `@WithRateLimit()` of its own method. Each of those is a gate that the run passes
 * before the method begins (C16). A lock that the method takes itself, even by another decorated method, is none.
 */
import type { HolderLoss } from '@nest-cluster/protocol';
import { declarationOf, type Declaration } from './methods.js';

/** What a decorator is about to wait for. */
export interface Gate {
  /** The options that the application has given to the decorator. */
  readonly options: { readonly waitMs?: unknown; readonly signal?: AbortSignal } | undefined;
  /** The key depends on the arguments, so another run may pass where this one waits. */
  readonly hasOwnKey: boolean;
  readonly isRateLimit?: boolean;
  /** The key of a rate limit. */
  readonly limitKey?: string;
}

/** What the run gives to a decorator that waits. */
export interface GateControl {
  /** These options replace those of the decorator. */
  readonly limits: { readonly signal: AbortSignal; readonly waitMs?: number };
  /** Called after the wait. If the run has to write or read its record first, this resolves with the milliseconds that took. */
  readonly confirm: (wasTaken?: boolean) => Promise<number> | undefined;
  /** Called after that, just before the method. It throws if the method must not begin. */
  readonly open: () => void;
  /** Ties the run to a lock. `review` finds a loss whose timer is late. Returns the function that reports the loss. */
  readonly hold: (review: () => void) => (error: Error, cause: HolderLoss | 'stopped') => void;
  /** Called before the decorator waits again after the method. */
  readonly close: () => void;
}

export type GateWait = (control: GateControl) => Promise<unknown>;
export type PassGate = (gate: Gate, wait: GateWait) => Promise<unknown>;

interface GatedCall {
  readonly declaration: Declaration;
  readonly pass: PassGate;
  /** The wrappers that have called the method. A method that calls itself meets them again. */
  readonly opened: Set<object>;
}

/** The mark of a method with such a decorator. */
export const HAS_GATE = 'gate';

const calls = new WeakMap<object, GatedCall>();

/** The decorators of this method use `pass` when they are called with this argument. */
export function watchGates(declaration: Declaration | undefined, argument: object, pass: PassGate): void {
  if (declaration?.marks.has(HAS_GATE)) calls.set(argument, { declaration, pass, opened: new Set() });
}

/** Undefined unless the cluster has called this wrapper for a run. */
export function findGatePass(wrapper: object, argument: unknown): PassGate | undefined {
  const call = calls.get(argument as object);
  if (call === undefined || call.declaration !== declarationOf(wrapper) || call.opened.has(wrapper))
    return undefined;
  return (gate, wait) =>
    call.pass(gate, (control) =>
      wait({
        ...control,
        open: () => {
          control.open();
          call.opened.add(wrapper);
        },
      }),
    );
}

/** A spread alone would lose the options that a class defines as getters, so the known ones are read by their names. */
export function applyLimits<Options extends object>(
  options: Options,
  names: readonly string[],
  limits: GateControl['limits'],
): Options {
  const known = names.map((name): [string, unknown] => [name, options?.[name as keyof Options]]);
  return { ...options, ...Object.fromEntries(known), ...limits };
}
