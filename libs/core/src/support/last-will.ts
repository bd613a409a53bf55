/**
 * The last acts of a process that ends by an uncaught error or by `process.exit()` (G10). They run in its `exit` event, after which no
 * callback runs. No signal is handled, because a listener would keep a blocked process from dying.
 */

const wills = new Set<() => void>();
let hasBegun = false;
let withheld = 0;

/** True from before the first will is sent. Later listeners of `exit` must not find that this process leads (L1). */
export function isExiting(): boolean {
  return hasBegun;
}

/** Returns a function that revokes the will. */
export function addWill(will: () => void): () => void {
  if (wills.size === 0) process.on('exit', executeWills);
  wills.add(will);
  return () => {
    if (wills.delete(will) && wills.size === 0) process.off('exit', executeWills);
  };
}

/** A will would free a lease on which another node relies (L24). Returns a function that allows the wills again. */
export function withholdWills(): () => void {
  withheld++;
  return () => void withheld--;
}

function executeWills(code: number): void {
  if (hasBegun || withheld > 0) return;
  hasBegun = true;
  // A later listener may throw, and the application may catch that. The will must stay true.
  setImmediate(() => process.exit(code));
  for (const will of wills)
    try {
      will();
    } catch {
      // The lease and the session end by themselves.
    }
}
