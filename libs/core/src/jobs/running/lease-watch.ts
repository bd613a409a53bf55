/** All runs of a term share one listener on its signal. A signal for each of them would cost a tenth of a short run. */
const watchers = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `onAbort` when the lease is aborted, until the returned function is called. */
export function watchLease(lease: AbortSignal, onAbort: () => void): () => void {
  const listeners = watchers.get(lease) ?? listenTo(lease);
  listeners.add(onAbort);
  return () => void listeners.delete(onAbort);
}

function listenTo(lease: AbortSignal): Set<() => void> {
  const listeners = new Set<() => void>();
  lease.addEventListener('abort', () => listeners.forEach((onAbort) => onAbort()), { once: true });
  watchers.set(lease, listeners);
  return listeners;
}
