/**
 * Tracks partitions from detection to their end (P1, P3, P4). A partition is a pair of sides. A peer that failed and returns
 * with the same incarnation comes from another side. With automatic recovery, its store is merged immediately, and the changes
 * are reported. With manual recovery, the sides exchange no entries until an operator chooses.
 */
import type { Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { Partition, Side, MergeReport } from '../machine.js';
import { isLinked, isPresent, isTogether, type Peer } from '../replication/peers.js';
import { compareReplicas, type Replica } from '../state/entry.js';
import { covers } from '../state/version-vector.js';
import { Separation } from './separation.js';
import type { SideMarks } from './side-marks.js';

export class Partitions {
  readonly separated: Separation;
  /** A choice is in progress with these nodes. Their partitions show this state, and wait again if the choice fails (P4). */
  chosen:
    | {
        readonly kind: 'keep' | 'merge';
        readonly opposite: readonly Incarnation[];
        readonly state: 'copying' | 'merging';
      }
    | undefined;
  /** Monotonic time of a merge with a peer. Kept until its clock shows that it knows of the merge, or until it fails. */
  readonly mergedAt = new WeakMap<Peer, number>();
  private readonly records = new Map<string, PartitionRecord>();

  constructor(
    private readonly core: Core,
    private readonly marks: SideMarks,
  ) {
    this.separated = new Separation(core, marks);
  }

  list(): Partition[] {
    return [...this.records.values()].map(({ partition }) => ({
      ...this.current(partition),
      state: this.stateOf(partition),
    }));
  }

  /** Whether a transfer may contain the commit of a choice. */
  get mayGetCommit(): boolean {
    return this.chosen !== undefined || (this.core.isManual && this.isAnyOpen);
  }

  get isAnyWaiting(): boolean {
    return this.waiting().length > 0;
  }

  get isAnyOpen(): boolean {
    return this.open().length > 0;
  }

  get nextDeadline(): number {
    let next = Infinity;
    for (const { partition, pending, quietAt } of this.records.values()) {
      if (partition.state === 'merging' && pending.size === 0) next = Math.min(next, quietAt);
    }
    return next;
  }

  /** Called after a peer has ended for good. */
  forget(peer: Peer): void {
    this.separated.delete(peer.node.incarnation);
    this.ended(peer);
    for (const record of this.records.values())
      if (record.partition.state === 'waiting' && this.isOver(record.partition)) this.heal(record);
  }

  /** A peer of another side is reachable. It was apart from `others`. With `wait`, it stays apart until a choice (P4). */
  met(peer: Peer, wait: boolean, others: readonly Replica[]): void {
    if (wait) {
      this.separated.add(peer);
      this.core.move(peer, 'apart');
    }
    this.record(peer, wait ? 'waiting' : 'merging', others);
    if (!wait) this.admit(peer);
  }

  /** A peer that waits is apart from `others`. It moves to another partition if its side has split, or has merged with a third. */
  regroup(peer: Peer, others: readonly Replica[]): void {
    const { core } = this;
    const waiting = this.open().filter(({ partition }) => partition.state === 'waiting');
    const old = waiting.find(({ partition }) => isThere(partition, peer.node.incarnation));
    if (old === undefined || peer.replica === undefined) return;
    const home = waiting.find(({ partition }) => isSideOf(partition, peer, others, core));
    if (home === old || (home === undefined && !isThirdSide(old.partition, peer, others, core))) return;
    const rest = { ...old.partition, sides: withoutThere(old.partition, peer.node.incarnation) };
    // Nodes that are down get a partition again if they return.
    if (core.peers.where(isPresent).some(({ node }) => isThere(rest, node.incarnation))) old.partition = rest;
    else this.heal(old);
    if (home === undefined) this.record(peer, 'waiting', others);
    else home.partition = { ...home.partition, sides: withThere(home.partition, peer.replica) };
  }

  /** Starts the merge with these peers (P3, P4). */
  merge(peers: readonly Peer[]): void {
    for (const peer of peers.filter((each) => this.core.isInEpoch(each))) {
      this.record(peer, 'merging');
      this.admit(peer);
    }
  }

  find(id: string): Partition | undefined {
    const partition = this.records.get(id)?.partition;
    return partition?.state === 'waiting' ? this.current(partition) : undefined;
  }

  private open(): PartitionRecord[] {
    return [...this.records.values()].filter(({ partition }) => partition.state !== 'healed');
  }

  private waiting(): Partition[] {
    return this.open().flatMap(({ partition }) => (partition.state === 'waiting' ? partition : []));
  }

  /** While a partition waits, its nodes may change sides. */
  private current(partition: Partition): Partition {
    return partition.state === 'waiting'
      ? { ...partition, sides: sidesNow(partition, this.waiting(), this.core) }
      : partition;
  }

  private stateOf(partition: Partition): Partition['state'] {
    const { chosen } = this;
    const isChosen =
      partition.state === 'waiting' && chosen?.opposite.some((node) => isThere(partition, node));
    return chosen && isChosen ? chosen.state : partition.state;
  }

  /** Counts each change of `take` for the side of its writer, or else for that of the peer that sent it (P3). */
  counting(sender: Peer, take: () => void): void {
    const { state, options } = this.core;
    const merging = this.open().filter(({ partition }) => this.stateOf(partition) !== 'waiting');
    const recordOf = (node: Incarnation): PartitionRecord | undefined =>
      merging.find(({ partition }) => isThere(partition, node));
    const ofSender = recordOf(sender.node.incarnation) ?? merging[0];
    // A `keep` reports only what it has dropped.
    if (ofSender === undefined || this.chosen?.kind === 'keep') return take();
    state.entries.tallyDuring(take, (what, key, writer) => {
      const record = recordOf(writer.incarnation) ?? ofSender;
      const { report } = record;
      const isListed = what === 'conflicts' && report.conflictKeys.length < options.reportKeysMax;
      const conflictKeys = isListed ? [...report.conflictKeys, key] : report.conflictKeys;
      record.report = { ...report, [what]: report[what] + 1, conflictKeys };
    });
  }

  /** The changes of the peer are fetched, or the peer is gone. */
  ended(peer: Peer): void {
    for (const record of this.records.values()) {
      if (record.pending.delete(peer))
        record.quietAt = this.core.now.mono + this.core.options.clockIntervalMs;
    }
  }

  tick(): void {
    for (const record of this.records.values()) {
      if (record.partition.state === 'waiting' && this.isOver(record.partition)) this.heal(record);
      // Other peers may have delivered the same changes after a failed transfer.
      for (const peer of record.pending) if (this.isFetched(peer)) this.ended(peer);
      const over = record.partition.state === 'merging' && record.pending.size === 0;
      if (over && record.quietAt <= this.core.now.mono) this.merged(record);
    }
  }

  /** A choice has taken effect here. It ends partitions that have only `absent` nodes. `changed`: the keys of this side's changes. */
  resolved(absent: readonly Incarnation[], changed: readonly string[]): void {
    const { peers, options } = this.core;
    const isGone = ({ incarnation }: Replica): boolean => {
      const peer = peers.get(incarnation);
      return peer === undefined || (absent.includes(incarnation) && !isPresent(peer));
    };
    for (const record of this.open()) {
      if (this.stateOf(record.partition) === 'copying')
        record.report = {
          ...record.report,
          dropped: changed.length,
          droppedKeys: changed.slice(0, options.reportKeysMax),
        };
      if (record.partition.sides[1]?.nodes.every(isGone)) this.heal(record);
    }
  }

  /** Whether no node of the other side is separated any more. Other nodes may have caused that. */
  private isOver({ sides: [, there] }: Partition): boolean {
    return (
      there?.nodes.every(({ incarnation }) => {
        const peer = this.core.peers.get(incarnation);
        // The side of a failed node may have merged without it. The node gets a new partition if it returns.
        if (peer === undefined || (!isPresent(peer) && this.marks.covers(peer.report.marks))) return true;
        return !this.separated.has(incarnation) && (!isLinked(peer) || isTogether(peer));
      }) === true
    );
  }

  private isFetched(peer: Peer): boolean {
    return isTogether(peer) && this.core.state.origins.covers(peer.clock);
  }

  private admit(peer: Peer): void {
    this.mergedAt.set(peer, this.core.now.mono);
    this.separated.delete(peer.node.incarnation);
    if (peer.state === 'apart') this.core.move(peer, 'together');
    this.core.signal({ type: 'admitted', peer });
  }

  /** Finishes a merge. If the other side split meanwhile, its remaining nodes still wait for a choice. */
  private merged(record: PartitionRecord): void {
    const [here, there] = record.partition.sides as [Side, Side];
    const nodes = there.nodes.filter(
      ({ incarnation }) => this.core.peers.get(incarnation)?.state === 'apart',
    );
    if (nodes.length === 0) return this.heal(record);
    record.partition = { ...record.partition, state: 'waiting', sides: [here, { ...there, nodes }] };
  }

  private heal(record: PartitionRecord): void {
    if (record.partition.state === 'healed') return;
    record.partition = { ...record.partition, state: 'healed' };
    this.core.effects.push({ type: 'partitionHealed', partition: record.partition, report: record.report });
  }

  private record(peer: Peer, state: 'waiting' | 'merging', others?: readonly Replica[]): void {
    const replica = peer.replica;
    if (replica === undefined) return;
    const record = this.recordOf(peer, replica, state, others);
    record.partition = { ...record.partition, state, sides: withThere(record.partition, replica) };
    if (state === 'merging') record.pending.add(peer);
  }

  private recordOf(
    peer: Peer,
    replica: Replica,
    state: 'waiting' | 'merging',
    others: readonly Replica[] | undefined,
  ): PartitionRecord {
    const here = this.separated.hereWithout(replica, others);
    const ours = (here[0] ?? this.core.self).incarnation;
    // If the peer's side has merged with this one already, the peer names the common side. It then belongs to the current merge.
    const merged =
      peer.report.side !== undefined &&
      here.some(({ incarnation }) => incarnation === peer.report.side?.incarnation);
    const theirs =
      merged || peer.report.side === undefined ? replica.incarnation : peer.report.side.incarnation;
    const fresh = newRecord(ours, theirs, here, state, this.core.now);
    const met = { peer, replica, side: theirs, others };
    const open = possibleRecords(this.open(), fresh.partition.id, met, this.core);
    const record =
      findListed(open, met) ??
      (merged ? (open.find(({ partition }) => partition.state === 'merging') ?? open[0]) : undefined);
    if (record !== undefined) return record;
    const { partition } = fresh;
    this.records.delete(partition.id);
    this.records.set(partition.id, fresh);
    this.trim();
    this.core.effects.push({
      type: 'partitionDetected',
      partition: {
        ...partition,
        sides: [
          { id: ours, nodes: here },
          { id: theirs, nodes: [replica] },
        ],
      },
    });
    return fresh;
  }

  private trim(): void {
    for (const [id, { partition }] of this.records) {
      if (this.records.size <= this.core.options.partitionsMax) return;
      if (partition.state === 'healed') this.records.delete(id);
    }
  }
}

interface PartitionRecord {
  partition: Partition;
  /** Peers whose changes this node has not fetched yet. */
  readonly pending: Set<Peer>;
  /** Monotonic time at which the merge is finished, if no peer is pending. */
  quietAt: number;
  report: MergeReport;
}

const NO_REPORT: MergeReport = {
  merged: 0,
  conflicts: 0,
  deletes: 0,
  dropped: 0,
  conflictKeys: [],
  droppedKeys: [],
};

/** Removes a node from the other side. */
function withoutThere({ sides }: Partition, incarnation: Incarnation): readonly Side[] {
  const [here, there] = sides as [Side, Side];
  return [here, { ...there, nodes: there.nodes.filter((node) => node.incarnation !== incarnation) }];
}

/** A new partition. The nodes of the other side are added later. */
function newRecord(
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
function withThere({ sides }: Partition, replica: Replica): readonly Side[] {
  const [here, there] = sides as [Side, Side];
  const isIt = ({ incarnation }: Replica): boolean => incarnation === replica.incarnation;
  const nodes = there.nodes.some(isIt) ? there.nodes : [...there.nodes, replica].sort(compareReplicas);
  return [
    { ...here, nodes: here.nodes.filter((node) => !isIt(node)) },
    { ...there, nodes },
  ];
}

/** The current sides. Nodes may have changed sides or left. `waiting`: all partitions that wait. */
function sidesNow({ sides }: Partition, waiting: readonly Partition[], core: Core): readonly Side[] {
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
    .where((peer) => isTogether(peer) && peer.report.phase === 'ready')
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

// Decides to which partition a peer of another side belongs (P1, P4). The nodes of a listed side must have the same store, because
// a dry run asks only one of them, and a choice applies to all.

/** A peer of another side. */
interface Met {
  readonly peer: Peer;
  readonly replica: Replica;
  /** The id of its side. */
  readonly side: Incarnation;
  /** The replicas that it is apart from. Undefined if they are not known. */
  readonly others: readonly Replica[] | undefined;
}

/** The partitions that the peer may belong to. `id`: the id that a new one would have. */
function possibleRecords(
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
function findListed(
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
function isThirdSide(partition: Partition, peer: Peer, others: readonly Replica[], { peers }: Core): boolean {
  return others.some(({ incarnation }) => {
    const other = peers.get(incarnation);
    if (other?.state !== 'apart' || !isThere(partition, incarnation)) return false;
    const isEqual = covers(other.clock, peer.clock) && covers(peer.clock, other.clock);
    return !isEqual && other.report.side?.incarnation !== peer.report.side?.incarnation;
  });
}

/** Whether the other side has another node that is together with the peer, and none that is separated from it. */
function isSideOf(partition: Partition, peer: Peer, others: readonly Replica[], core: Core): boolean {
  const isTogetherWithPeer = ({ incarnation }: Replica): boolean => {
    const other = core.peers.get(incarnation);
    if (other === peer || other?.state !== 'apart') return false;
    const isNamedApart = others.some((replica) => replica.incarnation === incarnation);
    return !isNamedApart && other.report.side?.incarnation === peer.report.side?.incarnation;
  };
  return (
    partition.sides[1]?.nodes.some(isTogetherWithPeer) === true && !isThirdSide(partition, peer, others, core)
  );
}
