/**
 * The record of one partition on this node, with its report (P1, P3).
 */
import type { Incarnation } from '../../node.js';
import type { Instant } from '../../instant.js';
import type { Core } from '../core.js';
import type { MergeReport, Partition, Side } from '../machine.js';
import { isTogether, type Peer } from '../replication/peers.js';
import { compareReplicas, type Replica } from '../state/entry.js';

export interface PartitionRecord {
  partition: Partition;
  /** Peers whose changes this node has not fetched yet. */
  readonly pending: Set<Peer>;
  /** Monotonic time at which the merge is finished, if no peer is pending. */
  quietAt: number;
  report: MergeReport;
}

export const NO_REPORT: MergeReport = {
  merged: 0,
  conflicts: 0,
  deletes: 0,
  dropped: 0,
  conflictKeys: [],
  droppedKeys: [],
};

/** Removes a node from the other side. */
export function withoutThere({ sides }: Partition, incarnation: Incarnation): readonly Side[] {
  const [here, there] = sides as [Side, Side];
  return [here, { ...there, nodes: there.nodes.filter((node) => node.incarnation !== incarnation) }];
}

/** A new partition. The nodes of the other side are added later. */
export function newRecord(
  ours: Incarnation,
  theirs: Incarnation,
  here: readonly Replica[],
  state: 'waiting' | 'merging',
  { wall }: Instant,
): PartitionRecord {
  const id = [ours, theirs]
    .map((side) => side.slice(0, 8))
    .sort()
    .join('-');
  const sides: Side[] = [
    { id: ours, nodes: here },
    { id: theirs, nodes: [] },
  ];
  const partition: Partition = { id, sides, state, detectedAt: wall };
  return { partition, pending: new Set(), quietAt: Infinity, report: NO_REPORT };
}

/** Adds a node to the other side. Removes it from this side if it was listed there. */
export function withThere({ sides }: Partition, replica: Replica): readonly Side[] {
  const [here, there] = sides as [Side, Side];
  const isIt = ({ incarnation }: Replica): boolean => incarnation === replica.incarnation;
  const nodes = there.nodes.some(isIt) ? there.nodes : [...there.nodes, replica].sort(compareReplicas);
  return [
    { ...here, nodes: here.nodes.filter((node) => !isIt(node)) },
    { ...there, nodes },
  ];
}

/** The current sides. Nodes may have changed sides or left. `waiting`: all partitions that wait. */
export function sidesNow({ sides }: Partition, waiting: readonly Partition[], core: Core): readonly Side[] {
  const [here, there] = sides as [Side, Side];
  const { self, peers } = core;
  const isApart = ({ incarnation }: Replica): boolean => {
    const peer = peers.get(incarnation);
    return peer !== undefined && !isTogether(peer);
  };
  const theirs = there.nodes.filter(isApart);
  const elsewhere = waiting.flatMap((partition) => partition.sides[1]?.nodes.filter(isApart) ?? []);
  const listed = new Set(elsewhere.map(({ incarnation }) => incarnation));
  // A choice must cover nodes that have joined this side since. A joining node may still copy the other side.
  const joined = peers
    .where((peer) => isTogether(peer) && peer.phase === 'ready')
    .flatMap(({ replica }) => replica ?? []);
  const all = new Map([...here.nodes, ...there.nodes, ...joined].map((node) => [node.incarnation, node]));
  const ours = [...all.values()].filter(
    ({ incarnation }) =>
      !listed.has(incarnation) && (incarnation === self.incarnation || peers.get(incarnation) !== undefined),
  );
  return [
    { ...here, nodes: ours.sort(compareReplicas) },
    { ...there, nodes: theirs },
  ];
}
