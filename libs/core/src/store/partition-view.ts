/** Partitions for operators, with node names instead of incarnations (P4). */
import { ClusterError, type Choice, type Incarnation, type Partition } from '@nest-cluster/protocol';

/** A partition as operators see it. */
export interface PartitionView {
  /** Id for `ClusterStore.diff` and `resolve`. */
  readonly id: string;
  /** `waiting` until an operator makes a choice. */
  readonly state: Partition['state'];
  /** Sorted node names of each side, this node's side first. `resolve` accepts any of them as `side`. */
  readonly sides: readonly (readonly string[])[];
  /** Time of the detection: this node's wall clock, in milliseconds. */
  readonly detectedAt: number;
}

/**
 * Resolution of a partition. `merge` merges its two sides. `keep` keeps the side of the node `side`, and drops
 * changes that only the other side made.
 */
export type PartitionChoice =
  { readonly choose: 'merge' } | { readonly choose: 'keep'; readonly side: string };

export function viewOf({ id, state, sides, detectedAt }: Partition): PartitionView {
  return { id, state, detectedAt, sides: sides.map(({ nodes }) => nodes.map(({ name }) => name).sort()) };
}

/**
 * Translates the choice for the replica. Throws `CLUSTER_PARTITION_UNKNOWN` if the node is on no side of the
 * partition.
 */
export function choiceOf(choice: PartitionChoice, partition: Partition | undefined): Choice {
  if (choice.choose === 'merge') return { kind: 'merge' };
  if (choice.choose !== 'keep')
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      `choose is ${String((choice as { choose?: unknown }).choose)}; it must be merge or keep`,
    );
  const nodes = partition?.sides.flatMap((side) => side.nodes) ?? [];
  const named = nodes.find(({ name, incarnation }) => name === choice.side || incarnation === choice.side);
  if (partition !== undefined && named === undefined) {
    const names = viewOf(partition)
      .sides.map((side) => `[${side.join(', ')}]`)
      .join(' and ');
    throw new ClusterError(
      'CLUSTER_PARTITION_UNKNOWN',
      `${choice.side} is on no side of the partition. The sides are: ${names}`,
    );
  }
  // The replica reports an unknown partition itself.
  return { kind: 'keep', side: named?.incarnation ?? (choice.side as Incarnation) };
}
