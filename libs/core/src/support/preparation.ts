/** What a node must have asked its engine before a call can use the connection of a transaction. */
import { ClusterError } from '@nest-cluster/protocol';
import { NODE_RUNTIME, type Runtime } from './runtime.js';
import { within } from './with-timeout.js';

/** The wait of the first caller, and the shortest wait of later ones, in milliseconds. */
const WAIT_MS = { first: 3_000, min: 50 };

/**
 * A request that transactions wait for. Behind a pooler it may need a connection that they occupy. So they share one deadline, after
 * which they give up quickly until it has succeeded.
 */
export class Preparation {
  private pending: Promise<void> | undefined;
  private deadline: number | undefined;

  constructor(
    private readonly request: () => Promise<void>,
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** Sends the request, unless it is under way. */
  start(): Promise<void> {
    return (this.pending ??= this.request()
      .then(() => (this.deadline = undefined))
      .finally(() => (this.pending = undefined)));
  }

  /** Like `start`, but rejects with `CLUSTER_STORE_NOT_READY` at the deadline. */
  wait(): Promise<void> {
    const now = this.runtime.mono();
    this.deadline ??= now + WAIT_MS.first;
    const late = (): Error =>
      new ClusterError(
        'CLUSTER_STORE_NOT_READY',
        'this node has not reached its database since one of them started, so nothing was written; repeat the transaction',
      );
    return within(Math.max(WAIT_MS.min, this.deadline - now), this.start(), late, this.runtime);
  }
}
