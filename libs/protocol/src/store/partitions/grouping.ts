/**
 * Decides to which partition a peer of another side belongs (P1, P4). The nodes of a listed side must have the same store, because
 * a dry run asks only one of them, and a choice applies to all.
 */
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { Partition } from '../machine.js';
import type { Peer } from '../replication/peers.js';
import type { Replica } from '../state/entry.js';
import { covers } from '../state/version-vector.js';
import type { PartitionRecord } from './partition-record.js';

/** A peer of another side. */
export interface Met {
  readonly peer: Peer;
  readonly replica: Replica;
  /** The id of its side. */
  readonly side: Incarnation;
  /** The replicas that it is apart from. Undefined if they are not known. */
  readonly others: readonly Replica[] | undefined;
}

/** The partitions that the peer may belong to. `id`: the id that a new one would have. */
export function possibleRecords(
  open: readonly PartitionRecord[],
  id: string,
  { peer, others }: Met,
  core: Core,
): PartitionRecord[] {
  return open.filter(
    ({ partition }) =>
      partition.id === id ||
      partition.state !== 'waiting' ||
      !isThirdSide(partition, peer, others ?? [], core),
  );
}

/** The partition that lists the peer or its side. */
export function findListed(
  records: readonly PartitionRecord[],
  { replica, side, others }: Met,
): PartitionRecord | undefined {
  return (
    records.find(({ partition }) => isThere(partition, replica.incarnation)) ??
    records.find(({ partition }) => isNamed(partition, side, replica)) ??
    records.find(({ partition }) => isOnOtherSide(partition, others))
  );
}

function isNamed({ sides }: Partition, side: Incarnation, { incarnation }: Replica): boolean {
  return sides.some(({ id, nodes }) => id === side || nodes.some((node) => node.incarnation === incarnation));
}

/** Whether the peer, which was apart from `others`, belongs to the other side of this partition. */
function isOnOtherSide({ sides: [, there] }: Partition, others: readonly Replica[] | undefined): boolean {
  if (others === undefined || there === undefined || there.nodes.length === 0) return false;
  return there.nodes.every((node) => others.every(({ incarnation }) => incarnation !== node.incarnation));
}

/** Whether the node is listed on the other side. */
export function isThere({ sides: [, there] }: Partition, incarnation: Incarnation): boolean {
  return there?.nodes.some((node) => node.incarnation === incarnation) === true;
}

/**
 * Whether the peer, which is apart from `others`, is separated from a reachable node of the other side. Nodes with equal stores
 * stay on one side, because they merge without a choice.
 */
export function isThirdSide(
  partition: Partition,
  peer: Peer,
  others: readonly Replica[],
  { peers }: Core,
): boolean {
  return others.some(({ incarnation }) => {
    const other = peers.get(incarnation);
    if (other?.relation !== 'apart' || !isThere(partition, incarnation)) return false;
    const isEqual = covers(other.clock, peer.clock) && covers(peer.clock, other.clock);
    return !isEqual && other.side?.incarnation !== peer.side?.incarnation;
  });
}

/** Whether the other side has another node that is together with the peer, and none that is separated from it. */
export function isSideOf(partition: Partition, peer: Peer, others: readonly Replica[], core: Core): boolean {
  const isTogetherWithPeer = ({ incarnation }: Replica): boolean => {
    const other = core.peers.get(incarnation);
    if (other === peer || other?.relation !== 'apart') return false;
    const isNamedApart = others.some((replica) => replica.incarnation === incarnation);
    return !isNamedApart && other.side?.incarnation === peer.side?.incarnation;
  };
  return (
    partition.sides[1]?.nodes.some(isTogetherWithPeer) === true && !isThirdSide(partition, peer, others, core)
  );
}
