/** Promises with a timeout. The work itself is not cancelled. */
import { TIMER_MAX_MS, type Cancel, type Runtime } from './runtime.js';

/** Settles like `work`, or rejects with `late()` after `ms` milliseconds. Clears its timer in both cases. */
export async function within<Result>(
  ms: number,
  work: Promise<Result>,
  late: () => Error,
  runtime: Runtime,
): Promise<Result> {
  if (ms > TIMER_MAX_MS) return work;
  let timer: Cancel | undefined;
  const limit = new Promise<never>((_, reject) => {
    timer = runtime.after(ms, () => reject(late()));
  });
  try {
    return await Promise.race([work, limit]);
  } finally {
    timer?.();
  }
}

/** Resolves with true as soon as the work has settled, or with false after `ms` milliseconds. Never rejects. */
export async function settlesWithin(ms: number, work: Promise<unknown>, runtime: Runtime): Promise<boolean> {
  const settled = work.then(
    () => true,
    () => true,
  );
  return within(ms, settled, () => new Error('late'), runtime).catch(() => false);
}

const POLL_MS = 10;

/** Resolves with true as soon as the condition holds, or with false after `ms` milliseconds. */
export async function holdsWithin(ms: number, holds: () => boolean, runtime: Runtime): Promise<boolean> {
  for (const deadline = runtime.mono() + ms; !holds();) {
    const leftMs = deadline - runtime.mono();
    if (leftMs <= 0) return false;
    await new Promise<void>((resolve) => runtime.after(Math.min(POLL_MS, Math.ceil(leftMs)), resolve));
  }
  return true;
}
