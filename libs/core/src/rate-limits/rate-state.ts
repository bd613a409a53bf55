/**
 * The generic cell rate algorithm (Z3). Each call adds its cost to a debt, which shrinks as time passes. Its turn is the first
 * instant at which the debt with its cost is at most one burst. All times are milliseconds.
 */

export interface Rate {
  /** The time between two calls of cost 1. */
  readonly turnMs: number;
  readonly burst: number;
}

/** The place of a queue in the line for the next turns. */
export interface Place {
  readonly queue: string;
  /** The cost of the calls for which the queue will reserve turns when it is first. */
  readonly nextCost: number;
  /** The cost of all its calls. */
  readonly totalCost: number;
}

/** What is stored for a key. An entry that 0.2 has stored has no `rate` and no `line`. */
export interface RateState {
  readonly format: 1;
  /** The debt is relative to this date, because a date has too few digits left for short turns. */
  readonly at: number;
  readonly debtMs: number;
  readonly pausedUntil: number;
  /** The rate in which the debt is measured. */
  readonly rate?: Rate;
  readonly line?: readonly Place[];
}

export interface PlannedTurn {
  readonly delayMs: number;
  /** The state after this turn is reserved. */
  readonly state: RateState;
}

export const UNUSED: RateState = { format: 1, at: 0, debtMs: 0, pausedUntil: 0 };

/** A shorter delay is a rounding error. Without this, three thirds of a second might not fit into a second. */
const ROUNDING_MS = 1e-4;

/** The time until a cost can be paid. It is negative if that has been possible for some time. */
export function delayOf(state: RateState, { turnMs, burst }: Rate, cost: number, now: number): number {
  const pauseMs = state.pausedUntil - now;
  const debtMs = Math.max(debtOf(state, now), pauseMs);
  return Math.max(pauseMs, debtMs - (burst - cost) * turnMs - ROUNDING_MS);
}

/** The first turn that is at least `leadMs` after `now`. */
export function planTurn(
  state: RateState,
  rate: Rate,
  cost: number,
  now: number,
  leadMs: number,
): PlannedTurn {
  const debtMs = debtOf(state, now);
  // A call from before a change of the limit may cost more than today's burst.
  const delayMs = Math.max(leadMs, delayOf(state, rate, Math.min(cost, rate.burst), now));
  return {
    delayMs: Math.ceil(delayMs),
    state: { ...state, at: now, debtMs: Math.max(debtMs, delayMs) + cost * rate.turnMs },
  };
}

/** The same number of calls may begin at once as before, so a change neither blocks a key nor gives it a new burst (Z8). */
export function changeRate(state: RateState, rate: Rate, now: number): RateState {
  const before = state.rate;
  if (before === undefined) return { ...state, rate };
  if (isSameRate(before, rate)) return state;
  const debtMs = debtOf(state, now);
  const usedMs = Math.min(Math.max(debtMs, 0), before.burst * before.turnMs);
  const callsLeft = before.burst - usedMs / before.turnMs;
  // The rest of the debt is time: turns that are reserved ahead, or the time since the burst was whole again.
  return { ...state, rate, at: now, debtMs: debtMs - usedMs + (rate.burst - callsLeft) * rate.turnMs };
}

export function isSameRate(one: Rate, other: Rate): boolean {
  return one.turnMs === other.turnMs && one.burst === other.burst;
}

/** A pause never shortens another one. */
export function addPause(state: RateState, until: number): RateState {
  return until > state.pausedUntil ? { ...state, pausedUntil: until } : state;
}

/** From this date on, the state equals `UNUSED`. */
export function endOfState({ at, debtMs, pausedUntil }: RateState): number {
  return Math.max(Math.ceil(at + debtMs), pausedUntil);
}

function debtOf({ at, debtMs }: RateState, now: number): number {
  return debtMs - (now - at);
}
