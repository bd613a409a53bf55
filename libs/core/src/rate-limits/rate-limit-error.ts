import { ClusterError } from '@nest-cluster/protocol';

/** A call got no turn within its `waitMs`. Its `code` is `CLUSTER_RATE_LIMITED`. */
export class RateLimitError extends ClusterError {
  constructor(
    /** The key of the rate limit. */
    readonly key: string,
    /** Time until the next free turn, in milliseconds. */
    readonly retryAfterMs: number,
  ) {
    super(
      'CLUSTER_RATE_LIMITED',
      `the rate limit of ${key} has no turn within waitMs; the next is free in ${retryAfterMs} ms. Call less often, or raise waitMs`,
    );
  }
}
