/**
 * Creates and connects the parts of a replica.
 */
import type { Incarnation, NodeInfo } from '../node.js';
import { Core } from './core.js';
import type { ReplicaConfig } from './machine.js';
import type { ChangedKeys } from './partitions/changed-keys.js';
import { incarnationsOf, isOnOne, oppositeOf, type Learned } from './partitions/decrees.js';
import { DryRun } from './partitions/dry-run.js';
import { Partitions } from './partitions/partitions.js';
import { Recovery } from './partitions/recovery.js';
import type { Role } from './partitions/role.js';
import { SideMarks } from './partitions/side-marks.js';
import { Replacing } from './partitions/replacing.js';
import { swapChanges } from './partitions/swap-changes.js';
import { ClockExchange } from './replication/clock-exchange.js';
import { WriteDelivery } from './replication/delivery.js';
import { OriginLimit } from './replication/origin-limit.js';
import { Lag } from './replication/lag.js';
import { PeerLifecycle } from './replication/peer-lifecycle.js';
import { forgetReplica, isLinked, isTogether, type Peer } from './replication/peers.js';
import { Readiness } from './replication/readiness.js';
import { Stream } from './replication/stream.js';
import { TransferReceiver } from './replication/transfer-receiver.js';
import { TransferSender } from './replication/transfer-sender.js';
import { Writing } from './replication/writing.js';
import { resolvedExpiry } from './state/resolve.js';
import type { StoreState } from './state/store-state.js';

export class Parts {
  readonly core: Core;
  readonly stream: Stream;
  readonly delivery: WriteDelivery;
  readonly writing: Writing;
  readonly sender: TransferSender;
  readonly receiver: TransferReceiver;
  readonly clocks: ClockExchange;
  readonly readiness: Readiness;
  readonly marks: SideMarks;
  readonly partitions: Partitions;
  readonly recovery: Recovery;
  readonly replacing: Replacing;
  readonly dryRun: DryRun;
  readonly lifecycle: PeerLifecycle;
  readonly lag: Lag;
  readonly originLimit: OriginLimit;

  constructor(config: ReplicaConfig) {
    const core = new Core(config);
    this.core = core;
    this.stream = new Stream(core);
    this.delivery = new WriteDelivery(core, this.stream);
    this.writing = new Writing(core, this.stream);
    this.sender = new TransferSender(core, this.stream);
    this.receiver = new TransferReceiver(core, this.stream, this.delivery, {
      pulled: (peer) => this.pulled(peer),
      pullFailed: (peer) => this.pullFailed(peer),
      taking: (take) => this.partitions.counting(take),
    });
    this.marks = new SideMarks(core, () => this.recovery.mode === 'manual');
    this.partitions = new Partitions(core, this.marks, (peer) => this.admitted(peer));
    this.recovery = new Recovery(core, this.partitions, this.marks, {
      decreed: (record, role) => this.decreed(record, role),
      restart: () => this.restartJoin(),
      ask: (peer) => this.clocks.sendClock([peer], true),
    });
    this.replacing = new Replacing(core, this.recovery.decrees, this.marks, this.receiver, {
      began: () => this.beganReplacing(),
      cancelled: () => this.cancelledReplacing(),
      swapped: (old, dropped, concerned) => this.swapped(old, dropped, concerned),
    });
    this.clocks = new ClockExchange(core, this.stream, this.receiver, this.marks, {
      clockReceived: (peer, message, isFirst) => this.recovery.clockReceived(peer, message, isFirst),
      apart: () => this.partitions.separated.apart(),
      decrees: () => this.recovery.list(),
      recovery: () => this.recovery,
    });
    this.readiness = new Readiness(core, this.receiver, (isComplete) => this.becameReady(isComplete));
    this.dryRun = new DryRun(core, this.partitions);
    this.lag = new Lag(core);
    this.originLimit = new OriginLimit(core, this.sender);
    this.lifecycle = new PeerLifecycle(core, this.partitions, (peer) => this.ended(peer));
  }

  /** Reviews everything that depends on the peers and their clocks. */
  review(): void {
    this.readiness.review();
    this.replacing.review();
    this.clocks.sendLinkedJoiners();
  }

  /** No transfer, message or decree refers to origins. `OriginLimit` may then forget some. */
  get isQuiet(): boolean {
    return (
      this.core.phase === 'ready' &&
      !this.receiver.isBusy &&
      !this.writing.hasWork &&
      this.core.peers.where(({ inbox }) => inbox.first !== undefined).length === 0 &&
      this.partitions.list().every(({ state }) => state === 'healed')
    );
  }

  /** Sends the first messages on a link. */
  sendFirstClock({ incarnation }: NodeInfo): void {
    const peer = this.core.peers.get(incarnation);
    if (peer !== undefined && isLinked(peer) && peer.relation === 'unknown')
      this.clocks.sendClock([peer], true);
    this.review();
  }

  restartStream(peer: Peer | undefined): void {
    if (peer === undefined || !isLinked(peer)) return;
    this.stream.open(peer);
    this.clocks.sendClock([peer], true);
  }

  private admitted(peer: Peer): void {
    if (!isLinked(peer)) return;
    this.restartStream(peer);
    if (this.core.phase === 'ready') this.receiver.want(peer);
  }

  private pulled(peer: Peer): void {
    this.replacing.pulled(peer);
    this.stream.scheduleAcks();
    this.partitions.ended(peer);
    this.readiness.pulled(peer);
  }

  private pullFailed(peer: Peer): void {
    peer.pullFailedAt = this.core.now.mono;
    this.replacing.failed(peer);
    this.readiness.failed(peer);
  }

  private becameReady(isComplete: boolean): void {
    const { core } = this;
    core.effects.push({ type: 'ready', isComplete });
    this.marks.raise('joined');
    this.clocks.sendClocks();
    for (const peer of core.peers.where(isTogether)) this.receiver.want(peer);
  }

  /** Ends all transfers with a peer. */
  private ended(peer: Peer): void {
    this.sender.end(peer);
    this.receiver.drop(peer);
    this.partitions.ended(peer);
  }

  private decreed(record: Learned, role: Role): void {
    const { core } = this;
    const isOnListedSide = role !== 'third';
    const opposite = oppositeOf(record.decree.sides, core);
    // A joining node is on no side. It discards any partial copy with void dots.
    const state = this.recovery.decrees.add(record, role === 'dropped' || core.phase === 'joining');
    const isRestarting = state === 'pending' && core.phase === 'joining';
    if (isRestarting || (state === 'applied' && isOnListedSide))
      this.partitions.carriedOut(opposite, NOTHING);
    if (isRestarting) this.restartJoin();
    for (const peer of core.peers.where(isLinked)) {
      // The first clock determines the relation.
      if (peer.relation === 'unknown' || this.recovery.decrees.equals(peer)) continue;
      core.relate(peer, isOnListedSide && isOnOne(opposite, peer) ? 'decreed' : 'unequalDecrees');
      if (!isTogether(peer)) this.receiver.drop(peer);
    }
    this.clocks.sendClock(core.peers.where(isLinked), true);
    this.review();
  }

  /** Discards a partial copy of a side that was not kept, or is gone. Subscribers have already received its entries (S6). */
  private restartJoin(): void {
    const { core } = this;
    const old = core.state;
    this.receiver.dropAll();
    core.state = core.newState(core.self.generation + 1, (effect) => core.effects.push(effect));
    this.emitChanges(old);
    this.recovery.decrees.change('pending', 'applied');
    this.marks.clear();
    this.resetPeers();
    this.readiness.restart();
  }

  private beganReplacing(): void {
    const { core } = this;
    core.phase = 'replacing';
    core.acks.failAll(REPLACED);
    this.writing.discard(REPLACED);
    this.partitions.copying(incarnationsOf(this.recovery.decrees.pending().flatMap(({ sides }) => sides)));
  }

  private cancelledReplacing(): void {
    this.core.phase = 'ready';
    this.partitions.waitAgain();
    this.clocks.sendClocks();
  }

  private swapped(old: StoreState, dropped: ChangedKeys, concerned: ReadonlySet<Incarnation>): void {
    const { core } = this;
    const { entries } = core.state;
    entries.emit = (effect) => core.effects.push(effect);
    core.phase = 'ready';
    this.stream.discard();
    this.sender.endAll();
    core.effects.push({ type: 'replaced' });
    this.emitChanges(old);
    this.partitions.carriedOut(concerned, dropped);
    this.resetPeers();
  }

  private emitChanges(old: StoreState): void {
    const { effects, state } = this.core;
    for (const change of swapChanges(old, state)) effects.push({ type: 'change', change });
  }

  /** This node continues as a new replica with new origin indexes. */
  private resetPeers(): void {
    const { core } = this;
    for (const peer of core.peers.all()) {
      forgetReplica(peer);
      peer.isStreaming = false;
      peer.since = 0;
      core.relate(peer, 'unlinked');
    }
    this.clocks.sendClock(core.peers.where(isLinked), true);
  }

  /** Peers received forged counters of this node (W7). Skips them and sends the new clock to all peers. */
  skipForgedCounters(): void {
    const { origins } = this.core.state;
    if (!origins.isOverstated) return;
    this.stream.sendDeltas();
    origins.skipForgedCounters();
    this.clocks.sendClocks();
  }

  /**
   * Replaces too many siblings of a key by their resolved value (S3, W5). Only one node of a side does this. Otherwise the
   * writes of all nodes would be siblings again.
   */
  writeResolved(): void {
    const { entries } = this.core.state;
    if (entries.overfull.size === 0) return;
    if (this.clocks.side() !== this.core.self) return entries.overfull.clear();
    const { wall } = this.core.now;
    for (const key of entries.overfull) {
      const entry = entries.table.get(key);
      if (entry === undefined) continue;
      const expiresAt = resolvedExpiry(entry);
      this.stream.appendWrite(key, entry.value, expiresAt === 0 ? 0 : Math.max(1, expiresAt - wall));
    }
    entries.overfull.clear();
  }
}

const NOTHING: ChangedKeys = { keys: [], total: 0 };

const REPLACED = 'another side of the partition was kept, and this node copies it; the write is void';
