/**
 * The recovery after a partition (P3, P4): the mode, which is the same on all nodes, and the choices for waiting partitions. A
 * node sends a choice to the leader, which decides. Every node forwards a decree once to all others.
 */
import type { Core } from '../core.js';
import type {
  Choice,
  Decree,
  DecreeRecord,
  KnownDecree,
  MessageOf,
  RecoveryMode,
  StoreMessage,
} from '../message.js';
import type { ClockMessage } from '../replication/clock-exchange.js';
import { isLinked, type Peer } from '../replication/peers.js';
import { DecreeRecords, STANDS_MS } from './decree-records.js';
import { Decision, DECISION_MS, UNDECIDED, type ChoiceRefusal } from './decision.js';
import { Decrees, incarnationsOf, isOnOne, sideOf, wholeAge, type Learned } from './decrees.js';
import { wallOf } from '../state/hybrid-time.js';
import { KnownMerges } from './known-merges.js';
import type { Partitions } from './partitions.js';
import { Relations, type JoinListener } from './relations.js';
import { roleIn, type Role } from './role.js';
import type { SideMarks } from './side-marks.js';

interface Asked {
  readonly id: number;
  readonly until: number;
}

export interface RecoveryListener extends JoinListener {
  /** Called for each new `keep`. */
  decreed(record: Learned, role: Role): void;
}

export class Recovery {
  mode: RecoveryMode;
  time = 0;
  readonly decrees: Decrees;
  readonly decision: Decision;
  private readonly records: DecreeRecords;
  private readonly relations: Relations;
  private readonly merges = new KnownMerges();
  private readonly asked = new Map<number, Asked>();
  private sequence = 0;

  constructor(
    private readonly core: Core,
    private readonly partitions: Partitions,
    private readonly marks: SideMarks,
    private readonly listener: RecoveryListener,
  ) {
    this.mode = core.options.recovery;
    this.decrees = new Decrees(core);
    this.records = new DecreeRecords(core, this.decrees, partitions);
    this.decision = new Decision(core, this.records, (decree) =>
      this.learn({ decree, ageMs: 0, waitedMs: 0 }),
    );
    this.relations = new Relations(core, partitions, this.decrees, marks, listener);
  }

  get nextDeadline(): number {
    const [first] = this.asked.values();
    return Math.min(first?.until ?? Infinity, this.decision.nextDeadline);
  }

  choose(mode: RecoveryMode): void {
    const time = Math.max(this.time + 1, this.core.time.next(this.core.now.wall));
    this.adopt(mode, Math.min(time, Number.MAX_SAFE_INTEGER));
  }

  /** Takes over a mode that was chosen later than the current one. Of two choices at the same time, `manual` wins. */
  adopt(mode: RecoveryMode, time: number): void {
    if (wallOf(time) > this.core.now.wall + FAR_MS) return;
    const isSafer = time > 0 && time === this.time && mode === 'manual' && this.mode !== mode;
    if (time <= this.time && !isSafer) return;
    this.time = time;
    this.core.time.see(time, this.core.now.wall);
    this.sendToAll({ type: 'recovery', mode, time });
    if (mode === this.mode) return;
    this.mode = mode;
    this.core.effects.push({ type: 'recoveryChanged', mode });
    // The nodes may have been separated before.
    if (mode === 'manual') return this.marks.raise('separated');
    this.marks.clear();
    this.merge(this.core.peers.where(({ relation }) => relation === 'apart'));
  }

  clockReceived(peer: Peer, message: ClockMessage, isFirst: boolean): void {
    this.adopt(message.recovery, message.recoveryTime);
    for (const record of this.decrees.unknownTo(peer))
      this.core.effects.send(peer.node.incarnation, { type: 'decree', ...record });
    this.relations.update({ peer, message, isFirst, isManual: this.mode === 'manual' });
  }

  resolve(id: number, partitionId: string, choice: Choice): void {
    const { leader, config, now, effects, peers } = this.core;
    const partition = this.partitions.find(partitionId);
    if (partition === undefined) return this.refuse(id, this.refusalFor(partitionId));
    const sides = partition.sides.map(({ nodes }) => nodes);
    if (choice.kind === 'keep' && sideOf(sides, choice.side) === undefined) {
      const reason = `no node ${choice.side} is on a side of partition ${partitionId}`;
      return this.refuse(id, { code: 'CLUSTER_PARTITION_UNKNOWN', reason });
    }
    const request = ++this.sequence;
    this.asked.set(request, { id, until: now.mono + DECISION_MS });
    const asked = { partition: partitionId, choice, sides };
    if (leader.node === config.self.incarnation)
      return this.decision.request(asked, (refusal) => this.answered(request, refusal));
    const peer = leader.node === undefined ? undefined : peers.get(leader.node);
    if (peer === undefined || !isLinked(peer)) return this.answered(request, NO_LEADER);
    effects.send(peer.node.incarnation, { type: 'choose', request, ...asked });
  }

  /** A request from another node. Only the leader decides it. */
  choiceRequested(peer: Peer, { request, ...choice }: MessageOf<'choose'>): void {
    const { leader, config, effects } = this.core;
    const answer = (refusal: ChoiceRefusal | null): void =>
      effects.send(peer.node.incarnation, { type: 'chosen', request, refusal });
    if (leader.node !== config.self.incarnation) return answer(NO_LEADER);
    // The request may be older than its timeout.
    if (this.core.pauses.waitedMs(peer) > 0) return answer(UNDECIDED);
    this.decision.request(choice, answer);
  }

  answered(request: number, refusal: ChoiceRefusal | null): void {
    const asked = this.asked.get(request);
    if (asked === undefined) return;
    this.asked.delete(request);
    if (refusal === null) this.core.effects.push({ type: 'acked', id: asked.id });
    else this.refuse(asked.id, refusal);
  }

  decreeReceived(peer: Peer, { decree, ageMs }: DecreeRecord): void {
    // The other side may cancel a decree that arrives late, so that is no success.
    if (ageMs === 0) this.decision.confirm(peer, decree.id, 'decided');
    // A node that was paused may pass on a `merge` after a later choice has replaced it.
    if (decree.choice.kind === 'keep' || ageMs < STANDS_MS)
      this.learn({ decree, ageMs, waitedMs: this.core.pauses.waitedMs(peer) });
  }

  tick(): void {
    const { mono } = this.core.now;
    this.merge(this.partitions.separated.equal());
    this.merge(this.partitions.separated.bridged());
    this.decision.tick();
    // The leader may have decided a request that it has not answered.
    for (const [request, { until }] of this.asked) if (until <= mono) this.answered(request, UNDECIDED);
  }

  list(): KnownDecree[] {
    return this.decrees.list();
  }

  private learn(learned: Learned): void {
    const { decree, ageMs, waitedMs } = learned;
    const isNew =
      decree.choice.kind === 'merge'
        ? this.merges.add(decree.id, this.core.now.mono)
        : !this.decrees.has(decree);
    if (!isNew) return;
    this.records.decided(decree);
    this.sendToAll({ type: 'decree', decree, ageMs: wholeAge(ageMs + waitedMs) });
    if (decree.choice.kind === 'merge') this.carryOutMerge(decree);
    else this.listener.decreed(learned, roleIn(decree, this.core));
  }

  private carryOutMerge(decree: Decree): void {
    // The merge replaces an earlier `keep` between the same sides.
    this.decrees.cancelBetween(decree.sides);
    if (roleIn(decree, this.core) === 'third') return;
    const listed = incarnationsOf(decree.sides);
    const others = this.core.peers.where((peer) => isOnOne(listed, peer));
    for (const peer of others) peer.mergedAt = this.core.now.mono;
    this.merge(others.filter(({ relation }) => relation === 'apart'));
  }

  private merge(peers: readonly Peer[]): void {
    for (const peer of peers) for (const id of this.decrees.contradicting(peer)) this.decrees.cancel(id);
    this.partitions.merge(peers);
  }

  private refusalFor(partition: string): ChoiceRefusal {
    const state = this.partitions.list().find(({ id }) => id === partition)?.state;
    if (state === 'copying' || state === 'merging')
      return {
        code: 'CLUSTER_PARTITION_DECIDED',
        reason: `a choice for partition ${partition} was already made, and is in progress`,
      };
    return { code: 'CLUSTER_PARTITION_UNKNOWN', reason: `no partition ${partition} waits for a choice` };
  }

  private refuse(id: number, { code, reason }: ChoiceRefusal): void {
    this.core.effects.push({ type: 'failed', id, code, reason });
  }

  private sendToAll(message: StoreMessage): void {
    const to = this.core.peers.where(isLinked).map(({ node }) => node.incarnation);
    if (to.length > 0) this.core.effects.push({ type: 'send', to, message });
  }
}

/** Maximum lead of a mode's time, in milliseconds (80 years). A mode with a later time could never be changed again. */
const FAR_MS = 80 * 365 * 86_400_000;

const NO_LEADER: ChoiceRefusal = {
  code: 'CLUSTER_QUORUM_UNAVAILABLE',
  reason: 'only the leader can decide a choice, and no leader is reachable; choose again when there is one',
};
