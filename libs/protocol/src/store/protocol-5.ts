/**
 * Replication with nodes of wire protocol 5. They carry out choices by decrees, and exchange entries only with peers that list the
 * same decrees. This node therefore repeats the list of each such peer to it. It takes no part in their choices.
 */
import type { NodeInfo } from '../node.js';
import type { Choice, Clock, KeyState } from './message-parts.js';
import type { Replica } from './state/entry.js';

/** A choice in protocol 5. */
export interface Decree {
  /** Unique id. */
  readonly id: string;
  /** Id of the partition. */
  readonly partition: string;
  /** The decided choice. */
  readonly choice: Choice;
  /** The sides at the time of the request. */
  readonly sides: readonly (readonly Replica[])[];
  /** Dots of these replicas above `counter` are dropped. */
  readonly voided: readonly { readonly replica: Replica; readonly counter: number }[];
}

/** A decree in a clock. */
export interface KnownDecree {
  /** Id of the decree. */
  readonly id: string;
  /** Its state on the sender. */
  readonly state: 'applied' | 'pending' | 'cancelled';
}

/** The reason why a choice was refused. */
export type RefusalCode =
  'CLUSTER_PARTITION_UNKNOWN' | 'CLUSTER_PARTITION_DECIDED' | 'CLUSTER_QUORUM_UNAVAILABLE';

interface Compare {
  readonly id: number;
  readonly replicas: readonly Replica[];
  readonly clock: Clock;
}

/** Messages of protocol 5 only. This node refuses `choose`, and ignores the others. */
export type Protocol5Message =
  | ({ readonly type: 'choose'; readonly request: number } & Omit<Decree, 'id' | 'voided'>)
  | {
      readonly type: 'chosen';
      readonly request: number;
      readonly refusal: { readonly code: RefusalCode; readonly reason: string } | null;
    }
  | { readonly type: 'propose'; readonly decree: Decree }
  | { readonly type: 'accepted'; readonly decree: string }
  | { readonly type: 'decree'; readonly decree: Decree; readonly ageMs: number }
  | { readonly type: 'unable'; readonly session: number }
  | ({ readonly type: 'compare' } & Compare)
  | ({ readonly type: 'comparison'; readonly states: readonly KeyState[]; readonly total: number } & Compare);

export const MIXED_RELEASES = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason:
    'no choice is possible while nodes of wire protocol 5 are members; finish the upgrade, or merge by switching to automatic recovery',
} as const;

export function isProtocol5({ protocol }: NodeInfo): boolean {
  return protocol === 5;
}

export function sameDecrees(some: readonly KnownDecree[], others: readonly KnownDecree[]): boolean {
  return JSON.stringify(some) === JSON.stringify(others);
}
