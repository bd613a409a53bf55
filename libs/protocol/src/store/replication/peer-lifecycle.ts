/**
 * Updates peers after events of membership and links. Failed nodes are remembered, because they may return from the other side of
 * a partition (P1).
 */
import type { Incarnation, NodeInfo } from '../../node.js';
import type { Core } from '../core.js';
import type { Partitions } from '../partitions/partitions.js';
import { isLinked, isPresent, type Peer } from './peers.js';
import type { TransferReceiver } from './transfer-receiver.js';
import type { TransferSender } from './transfer-sender.js';

/** Maximum number of remembered failed nodes. The oldest are forgotten first. */
const FAILED_MAX = 1_024;

export class PeerLifecycle {
  constructor(
    private readonly core: Core,
    private readonly partitions: Partitions,
    private readonly sender: TransferSender,
    private readonly receiver: TransferReceiver,
  ) {}

  up(node: NodeInfo): void {
    const { core } = this;
    this.replaceFormer(node);
    // A node without a data plane has no store.
    if (node.dataPort === 0) return;
    const peer = core.peers.of(node, core.counter);
    if (peer.presence !== 'up') peer.acks.since = core.counter;
    peer.presence = 'up';
    if (peer.state === 'shut') core.move(peer, 'greeting');
    core.acks.review();
  }

  down(node: NodeInfo, left: boolean): void {
    const peer = this.core.peers.get(node.incarnation);
    if (peer === undefined) return;
    if (left) return this.remove(peer);
    peer.presence = 'failed';
    this.partitions.mergedAt.delete(peer);
    this.partitions.separated.add(peer);
    this.unlink(peer, peer.state === 'unlinked' ? 'unlinked' : 'shut');
    this.core.acks.review();
    this.forgetFailed();
  }

  opened(node: NodeInfo): void {
    const { core } = this;
    const peer = core.peers.of(node, core.counter);
    peer.node = node;
    core.peers.setFlow(peer, 'idle');
    peer.inbox.reset();
    peer.repair.lateAt = undefined;
    core.move(peer, 'greeting');
  }

  closed(incarnation: Incarnation): void {
    const peer = this.core.peers.get(incarnation);
    if (peer === undefined) return;
    this.unlink(peer);
    if (peer.presence === 'unknown') this.core.peers.forget(peer);
    this.core.acks.review();
  }

  congested(incarnation: Incarnation): void {
    const peer = this.core.peers.get(incarnation);
    if (peer !== undefined && isLinked(peer)) this.core.peers.setFlow(peer, 'congested');
  }

  drained(incarnation: Incarnation): Peer | undefined {
    const peer = this.core.peers.get(incarnation);
    if (peer?.flow !== 'congested') return undefined;
    this.core.peers.setFlow(peer, 'idle');
    return peer;
  }

  private unlink(peer: Peer, state: 'unlinked' | 'shut' = 'unlinked'): void {
    peer.inbox.reset();
    this.core.move(peer, state);
    this.sender.end(peer);
    this.receiver.drop(peer);
    this.partitions.ended(peer);
  }

  /** A new process with the same name proves that the earlier one has ended. */
  private replaceFormer(node: NodeInfo): void {
    const former = this.core.peers.where(
      (peer) =>
        peer.node.name === node.name && peer.node.incarnation !== node.incarnation && !isPresent(peer),
    );
    for (const peer of former) this.remove(peer);
  }

  private remove(peer: Peer): void {
    this.unlink(peer);
    this.core.peers.forget(peer);
    this.partitions.forget(peer);
    this.core.acks.review();
  }

  private forgetFailed(): void {
    const failed = this.core.peers.where(({ presence }) => presence === 'failed');
    for (const peer of failed.slice(0, Math.max(0, failed.length - FAILED_MAX))) this.remove(peer);
  }
}
