/** Whether this node takes part in the decisions of its cluster, and who makes them. */
import type { DecisionsLostEvent } from './decisions-lost-event.js';

/** A process whose acknowledgements count. */
export interface ClusterVoter {
  /** Name of the node. */
  readonly name: string;
  /** Its run. After a restart, a node is another voter. */
  readonly incarnation: string;
  /** False while it is out of contact. */
  readonly up: boolean;
}

/** The voters, as far as this node knows. */
export interface ClusterVoters {
  /** The voters, sorted by name. With a fixed list of hosts or a `size` above 64, it may have only those that are up. */
  readonly list: readonly ClusterVoter[];
  /** Number of further voters that may fail at once while a quorum remains. Negative without a quorum. */
  readonly margin: number;
  /** The names that `Cluster.recover()` needs; empty if no recovery is needed or possible. */
  readonly missing: readonly string[];
}

export const NO_VOTERS: ClusterVoters = { list: [], margin: -1, missing: [] };

export interface Standing {
  /** As `Cluster.engine`. */
  readonly engine?: string | undefined;
  /** As `Cluster.hasJoined`. */
  readonly hasJoined: boolean;
  /** `isStalled`: nothing could be decided for several seconds. */
  readonly status: { readonly isStalled: boolean };
  readonly voters: ClusterVoters;
  readonly losses: { readonly reports: readonly DecisionsLostEvent[] };
  /** As `Cluster.recover()`. */
  recover(ended: readonly string[]): Promise<void>;
}
