/**
 * Criteria for healthy, ready and live. Each result uses a single reading, so its details match its status.
 */
import type { ClusterState, Guarantee } from '@nest-cluster/core';

/** Expectations of `isHealthy`. */
export interface ClusterHealthExpectations {
  /** The check fails in any state that is worse than this one. Default `yellow`, so only `red` fails it. */
  readonly state?: 'green' | 'yellow';
  /** There must be a leader. Default false. */
  readonly leader?: boolean;
  /** This node must have the store. Default false. */
  readonly storeReady?: boolean;
}

/** Details of every result. A type and not an interface, so terminus accepts it as additional data. */
export type ClusterHealthDetails = {
  readonly state: ClusterState;
  readonly size: { readonly expected: number; readonly current: number };
  /** Name of the leader, as far as this node knows; null if there is none. */
  readonly leader: string | null;
  /** How a second leader is ruled out. */
  readonly guarantee: Guarantee;
  /** What may still happen in spite of the guarantee: one sentence each. */
  readonly limits: readonly string[];
  /** Time without progress of the main thread, in milliseconds; null if the control plane does not answer. */
  readonly lag: number | null;
  readonly storeReady: boolean;
  /** Number of further voters that may fail; negative without a quorum. */
  readonly margin?: number;
  /** Set if this node runs in production, and can meet no other host. It stays ready and live. */
  readonly warning?: string;
  /** The reason if the status is not `up`. */
  readonly message?: string;
};

/** A reading of this node's state. */
export interface ClusterReading {
  readonly details: Omit<ClusterHealthDetails, 'message'>;
  /** This node has started, has not left and is not shutting down. */
  readonly isMember: boolean;
  /** Live nodes that do not vote yet after their start (L4). */
  readonly abstainingVoters: readonly string[];
  /** This node is one of them. */
  readonly isAbstaining: boolean;
  /** This node has the conditional entries, and its seat if one was free (V3). */
  readonly hasJoined: boolean;
  /** For 30 s, this node has not reached a leader whom its peers follow (V12). */
  readonly missesLeader?: boolean;
  /** The current warning about lost decisions (V5). */
  readonly loss: string | undefined;
  /** The application of this node lags, and other nodes see it as degraded (M4). */
  readonly isDegraded: boolean;
  /** The warning about a limit that refuses work on any node. */
  readonly refusal?: string | undefined;
  /** Name of the engine that decides everything. Its errors may name hosts and users, so no result quotes them. */
  readonly engine?: string | undefined;
  readonly hasEngineFailed?: boolean;
}

export type Verdict =
  { readonly status: 'up' } | { readonly status: 'degraded' | 'down'; readonly message: string };

const MISSES_LEADER = 'this node does not reach the leader whom the other nodes follow';
const UP: Verdict = { status: 'up' };
const down = (message: string): Verdict => ({ status: 'down', message });
const degraded = (message: string): Verdict => ({ status: 'degraded', message });

/** `yellow` and a lagging application result in `degraded`, `red` in `down` (M7). */
export function assessHealth(reading: ClusterReading, expected: ClusterHealthExpectations): Verdict {
  const { state, size, leader, storeReady } = reading.details;
  if (!reading.isMember) return down('this node is not in the cluster');
  if (state === 'red') return down(noQuorum(reading));
  if (expected.leader === true && leader === null) return down('there is no leader');
  if (expected.storeReady === true && !storeReady) return down('the store is not ready');
  if (state === 'yellow') {
    const missing = `${size.current} of ${size.expected} nodes are up`;
    const inSight = size.current < size.expected ? missing : undefined;
    const message =
      reading.refusal ??
      (reading.hasEngineFailed ? `requests to ${reading.engine} fail; the log has the cause` : inSight) ??
      abstention(reading) ??
      (reading.missesLeader ? MISSES_LEADER : undefined) ??
      (leader === null ? 'there is no leader' : 'the store is not in sync');
    return expected.state === 'green' ? down(message) : degraded(message);
  }
  if (reading.refusal !== undefined) return degraded(reading.refusal);
  if (reading.loss !== undefined) return degraded(reading.loss);
  if (reading.details.warning !== undefined) return degraded(reading.details.warning);
  return reading.isDegraded ? degraded('the application makes no progress') : UP;
}

/** Ready for traffic: has a quorum, a vote and the store, is not behind its peers, and is not leaving. */
export function assessReadiness(reading: ClusterReading): Verdict {
  if (!reading.isMember) return down('this node is not in the cluster, or is leaving it');
  if (reading.details.state === 'red') return down(noQuorum(reading));
  // Until this node votes, the next restart could leave too few votes.
  if (reading.isAbstaining)
    return down('this node does not vote yet: it waits for one lease after its start');
  if (!reading.details.storeReady) return down('the store is not ready');
  if (reading.missesLeader) return down(MISSES_LEADER);
  return reading.hasJoined
    ? UP
    : down('this node waits for a leader, from which it gets the conditional entries and its vote');
}

/**
 * Not live only if a restart would help: when the control plane does not answer. A lost quorum does not
 * matter.
 */
export function assessLiveness(reading: ClusterReading): Verdict {
  return reading.details.lag === null ? down('the control plane does not answer') : UP;
}

function abstention({ abstainingVoters }: ClusterReading): string | undefined {
  if (abstainingVoters.length === 0) return undefined;
  return `${abstainingVoters.join(', ')} will vote one lease after starting`;
}

function noQuorum({ details: { size, leader }, engine }: ClusterReading): string {
  if (engine !== undefined)
    return `this node has not joined its cluster in ${engine}; its log and cluster.warnings have the cause`;
  // A node that has met no other one expects only itself, and a node without a seat is up but has no vote.
  if (size.current >= size.expected)
    return leader === null
      ? 'no quorum: this node waits for voters; its log and cluster.warnings have the cause'
      : `no quorum: ${leader} holds the lease, but this node does not reach enough voters`;
  return `no quorum: ${size.current} of ${size.expected} nodes are up`;
}
