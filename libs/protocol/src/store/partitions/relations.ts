/**
 * Determines the relation to a peer from each of its clock messages: whether it is on this side, on another one, or has yet to
 * execute a decree (P1, P3, P4).
 */
import type { Core } from '../core.js';
import type { ClockMessage } from '../replication/clock-exchange.js';
import { isTogether, type Peer } from '../replication/peers.js';
import { STANDS_MS } from './decree-records.js';
import type { Decrees } from './decrees.js';
import type { Partitions } from './partitions.js';
import { SideChoice } from './side-choice.js';

export interface JoinListener {
  /** Discards a partial copy that contradicts the decrees of the next source. */
  restart(): void;
  /** Asks a peer for its clock. */
  ask(peer: Peer): void;
}

interface Contact {
  readonly peer: Peer;
  readonly message: ClockMessage;
  /** The first clock on this link, or the peer was joining until now. */
  readonly isFirst: boolean;
  readonly isManual: boolean;
}

export class Relations {
  private readonly side: SideChoice;

  constructor(
    private readonly core: Core,
    private readonly partitions: Partitions,
    private readonly decrees: Decrees,
    private readonly listener: JoinListener,
  ) {
    this.side = new SideChoice(core, (peer) => listener.ask(peer));
  }

  update(contact: Contact): void {
    const { core, partitions, decrees } = this;
    const { peer, message, isManual } = contact;
    if (core.phase === 'joining' && !this.prepareJoin(contact)) return;
    const wasApart = peer.relation === 'apart';
    const isMet = this.isMet(contact);
    if (isMet) peer.metAt = core.now.mono;
    if (wasApart || isMet) {
      if (wasApart) partitions.regroup(peer, message.apart);
      else partitions.met(peer, isManual, message.apart);
      if (isManual || peer.relation === 'apart') return;
    } else if (core.phase === 'joining' && isManual && message.phase === 'ready') {
      partitions.separated.inherit(message.apart);
    }
    core.relate(peer, decrees.equals(peer) ? 'equalDecrees' : 'unequalDecrees');
    // The sides had already met. Only a decree that one of them had not executed kept them separated.
    if (isTogether(peer) && partitions.separated.has(peer.node.incarnation)) partitions.merge([peer]);
  }

  /** A joining node is on no side yet. It joins the side of its source. Returns false if it ignores this clock. */
  private prepareJoin({ peer, message, isManual }: Contact): boolean {
    const { core, decrees } = this;
    const isReady = message.phase === 'ready';
    if (this.hasSide()) return true;
    const { isBlank } = core.state;
    if (isManual && isBlank && isReady && !this.side.accepts(peer, message.apart)) return false;
    if (!isBlank && isReady && decrees.hasCancelledWhatIsApplied(peer)) {
      this.listener.restart();
      return false;
    }
    if (isBlank || isReady) decrees.adopt(peer);
    return true;
  }

  /** Whether this clock shows that the peer comes from another side. */
  private isMet(contact: Contact): boolean {
    const { core } = this;
    const { separated } = this.partitions;
    const { peer, message, isFirst, isManual } = contact;
    const contradicts = this.contradicts(contact);
    const isSeparated = separated.has(peer.node.incarnation) || this.isOpposite(contact);
    // A joining peer looks for its name in the separations of both sides.
    if (message.phase !== 'joining' || !core.hasStore) separated.forgetFormer(peer);
    const isNamed = message.apart.some(({ incarnation }) => incarnation === core.self.incarnation);
    const isElsewhere = isSeparated || (isManual && contradicts) || isNamed;
    // The peer may have sent its clock before it learned of a merge.
    const isMerged = core.now.mono < peer.mergedAt + STANDS_MS;
    // The peer has learned of the merge, so it is apart from now on only if it says so again.
    if (!isNamed) peer.mergedAt = -Infinity;
    // One node may have missed that the other one considered it failed. Both wait, as soon as one of them does.
    const isMissed = isManual && peer.relation === 'together';
    return isElsewhere && !isMerged && (isFirst || isMissed || contradicts);
  }

  /** Whether one side has applied a decree that the other has cancelled. Cancels it here if no choice is needed. */
  private contradicts({ peer, message, isManual }: Contact): boolean {
    const opposite = this.decrees.contradicting(peer);
    const joining = [this.core.phase, message.phase].filter((phase) => phase === 'joining').length;
    if (!isManual || joining === 2) for (const id of opposite) this.decrees.cancel(id);
    return joining === 0 && opposite.length > 0;
  }

  /** Whether the nodes have copied different sides, although neither has seen the other one fail. */
  private isOpposite({ peer, message, isFirst, isManual }: Contact): boolean {
    if (!isManual || !isFirst || !this.hasSide()) return false;
    const hasCopied = message.phase !== 'joining' || !this.core.state.origins.covers(peer.clock);
    return hasCopied && this.partitions.separated.isOpposite(peer, message.apart);
  }

  /** This node has a store, or a source for it. */
  private hasSide(): boolean {
    const { hasStore, peers } = this.core;
    return hasStore || peers.where((peer) => isTogether(peer) && peer.phase === 'ready').length > 0;
  }
}
