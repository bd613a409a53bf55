/**
 * Clocks, timers and randomness of a node. The default is Node's; the simulator and `ClusterTestingModule` pass
 * virtual ones, so the shipped code runs unchanged in virtual time.
 */
import { randomUUID } from 'node:crypto';
import type { Instant } from '@nest-cluster/protocol';
import { monotonicMs, readClocks, wallMs } from './clock.js';
import { inCleanContext } from './clean-context.js';
import { addWill } from './last-will.js';

/** Longest delay of a Node timer, in milliseconds. A longer one fires at once. */
export const TIMER_MAX_MS = 2 ** 31 - 1;

/** Cancels a timer. No-op once it has fired. */
export type Cancel = () => void;

/** Clocks, timers and randomness. */
export interface Runtime {
  /** As `monotonicMs()`. */
  readonly mono: () => number;
  /** Milliseconds since 1970. May jump. */
  readonly wall: () => number;
  /** Reads both clocks. */
  readonly clocks: () => Instant;
  /** At least 0, less than 1. */
  readonly random: () => number;
  /** A text that no other call on any node returns. */
  readonly id: () => string;
  /** Calls `act` once after `ms`, never synchronously, and after `TIMER_MAX_MS` at the latest. */
  readonly after: (ms: number, act: () => void) => Cancel;
  /** Like `after`, but does not keep the process running. */
  readonly background: (ms: number, act: () => void) => Cancel;
  /** Calls `act` every `ms` until cancelled. */
  readonly every: (ms: number, act: () => void) => Cancel;
  /** Calls `act` once, after the event loop has read the sockets. */
  readonly soon: (act: () => void) => Cancel;
  /** Calls `act` once when the current callback has returned, before any other event. */
  readonly turnEnd: (act: () => void) => void;
  /** Optional. Calls `act` when the process exits, after it has ceased to lead. Without it, a node leaves no last will. */
  readonly atExit?: (act: () => void) => Cancel;
  /** Optional. Clocks that stand still move until this wait has ended, because a test may simply await it. */
  readonly passTimeFor?: (wait: Promise<unknown>) => void;
}

/** Node's clocks and timers. A timer serves many calls, so it keeps the context of none. */
export const NODE_RUNTIME: Runtime = {
  mono: monotonicMs,
  clocks: readClocks,
  wall: wallMs,
  random: () => Math.random(),
  id: () => randomUUID(),
  background: (ms, act) => {
    const timer = inCleanContext(() =>
      setTimeout(act, Math.min(Math.max(Math.ceil(ms), 0), TIMER_MAX_MS)),
    ).unref();
    return () => clearTimeout(timer);
  },
  after: (ms, act) => {
    const timer = inCleanContext(() => setTimeout(act, Math.min(ms, TIMER_MAX_MS)));
    return () => clearTimeout(timer);
  },
  every: (ms, act) => {
    const timer = inCleanContext(() => setInterval(act, ms));
    return () => clearInterval(timer);
  },
  soon: (act) => {
    const immediate = inCleanContext(() => setImmediate(act));
    return () => clearImmediate(immediate);
  },
  turnEnd: (act) => inCleanContext(() => process.nextTick(act)),
  atExit: addWill,
};

/** Jest, Vitest and Sinon mark their fake timers. Other fakes lack the mark of Node's own, which a tracer's wrapper keeps. */
export function hasFakeTimers(): boolean {
  return (
    'clock' in setTimeout ||
    'mock' in setTimeout ||
    !(Symbol.for('nodejs.util.promisify.custom') in setTimeout)
  );
}

/** Periodic checks run at multiples of this monotonic time, in milliseconds. An idle process then wakes up once for all of them. */
export const GRID_MS = 500;
/** Timers of Node may fire early, by less than this number of milliseconds. */
const EARLY_MS = 5;

/** Calls `act` at each multiple of `ms` on the monotonic clock, until cancelled. `ms` is a multiple of `GRID_MS`. */
export function onGrid(ms: number, act: () => void, runtime: Pick<Runtime, 'mono' | 'after'>): Cancel {
  let cancel: Cancel;
  const arm = (): void => {
    const leftMs = ms - (runtime.mono() % ms);
    cancel = runtime.after(Math.ceil(leftMs < EARLY_MS ? leftMs + ms : leftMs), () => {
      arm();
      act();
    });
  };
  arm();
  return () => cancel();
}

/** Runtime of work that must not keep the process running. */
export type BackgroundRuntime = Pick<Runtime, 'clocks' | 'random' | 'after'>;

/** Node's clocks, and timers that do not keep the process running. */
export const BACKGROUND_RUNTIME = inBackground(NODE_RUNTIME);

/** The same clocks, with an `after` that does not keep the process running. */
export function inBackground({
  mono,
  clocks,
  random,
  background,
}: Runtime): BackgroundRuntime & Pick<Runtime, 'mono'> {
  return { mono, clocks, random, after: background };
}

/** The runtime of a provider, a configuration or a context. Node's if it has none, like a mock. */
export function runtimeOf(owner: {
  readonly runtime?: Runtime | undefined;
  readonly internals?: { readonly runtime: Runtime };
}): Runtime {
  return owner.runtime ?? owner.internals?.runtime ?? NODE_RUNTIME;
}

/** Resolves after `ms` milliseconds, or as soon as the signal aborts. Removes its timer and listener. */
export function pause(ms: number, signal: AbortSignal, { after }: Pick<Runtime, 'after'>): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) return resolve();
    const done = (): void => {
      callOff();
      signal.removeEventListener('abort', done);
      resolve();
    };
    const callOff = after(ms, done);
    signal.addEventListener('abort', done, { once: true });
  });
}
