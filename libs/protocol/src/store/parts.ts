/**
 * Creates and connects the parts of a replica.
 */
import type { NodeInfo } from '../node.js';
import { Core } from './core.js';
import type { ReplicaConfig } from './machine.js';
import { Choices } from './partitions/choices.js';
import { Differences } from './partitions/differences.js';
import { Partitions } from './partitions/partitions.js';
import { Recovery } from './partitions/recovery.js';
import { SideMarks } from './partitions/side-marks.js';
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
  readonly choices: Choices;
  readonly differences: Differences;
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
      pullFailed: (peer) => this.readiness.failed(peer),
      taking: (peer, take) => this.partitions.counting(peer, take),
      mayBringChoice: () => this.recovery.mode === 'manual' && this.partitions.isAnyOpen,
    });
    this.marks = new SideMarks(core, () => this.recovery.mode === 'manual');
    this.partitions = new Partitions(core, this.marks, (peer) => this.admitted(peer));
    this.recovery = new Recovery(core, this.partitions, this.marks, {
      restart: () => this.restartJoin(),
      ask: (peer) => this.clocks.sendClock([peer], true),
    });
    this.clocks = new ClockExchange(core, this.stream, this.receiver, this.marks, {
      clockReceived: (peer, message, isFirst) => this.recovery.clockReceived(peer, message, isFirst),
      apart: () => this.partitions.separated.apart(),
      recovery: () => this.recovery,
    });
    this.readiness = new Readiness(core, this.receiver, (isComplete) => this.becameReady(isComplete));
    this.differences = new Differences(core, this.partitions, this.receiver);
    this.choices = new Choices(
      core,
      this.partitions,
      this.differences,
      this.receiver,
      this.clocks,
      this.writing,
    );
    this.lag = new Lag(core);
    this.originLimit = new OriginLimit(core, this.sender);
    this.lifecycle = new PeerLifecycle(core, this.partitions, (peer) => this.ended(peer));
  }

  /** Reviews everything that depends on the peers and their clocks. */
  review(): void {
    this.readiness.review();
    this.choices.review();
    this.clocks.sendLinkedJoiners();
  }

  /** No transfer, message or choice refers to origins. `OriginLimit` may then forget some. */
  get isQuiet(): boolean {
    return (
      this.core.phase === 'ready' &&
      !this.receiver.isBusy &&
      !this.writing.hasWork &&
      this.core.peers.where(({ inbox }) => inbox.first !== undefined).length === 0 &&
      !this.partitions.isAnyOpen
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
    this.stream.scheduleAcks();
    this.partitions.ended(peer);
    this.readiness.pulled(peer);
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

  /** Discards a partial copy of a side that is gone. Subscribers have already received its entries (S6). */
  private restartJoin(): void {
    const { core } = this;
    const old = core.state;
    this.receiver.dropAll();
    core.state = core.newState(core.self.generation + 1);
    for (const [key, { value: previous }] of old.entries.table) {
      const change = {
        type: 'deleted',
        key,
        previous,
        node: core.self,
        local: false,
        expired: false,
      } as const;
      core.effects.push({ type: 'change', change });
    }
    this.marks.clear();
    this.resetPeers();
    this.readiness.restart();
  }

  /** This node continues as a new replica with new origin indexes. */
  private resetPeers(): void {
    const { core } = this;
    for (const peer of core.peers.all()) {
      forgetReplica(peer);
      peer.isStreaming = false;
      peer.since = 0;
      core.relate(peer, 'unknown');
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
