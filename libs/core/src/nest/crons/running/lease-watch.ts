/** All runs of a term share one listener on its signal. A signal for each of them would cost a tenth of a short run. */
const watchers = new WeakMap<AbortSignal, Set<() => void>>();

/** Calls `review` when the lease is aborted, until the returned function is called. */
export function watchLease(lease: AbortSignal, review: () => void): () => void {
  const reviews = watchers.get(lease) ?? listenTo(lease);
  reviews.add(review);
  return () => void reviews.delete(review);
}

function listenTo(lease: AbortSignal): Set<() => void> {
  const reviews = new Set<() => void>();
  lease.addEventListener('abort', () => reviews.forEach((review) => review()), { once: true });
  watchers.set(lease, reviews);
  return reviews;
}
