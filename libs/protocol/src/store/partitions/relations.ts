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
import type { SideMarks } from './side-marks.js';

export interface JoinListener {
  /** Discards a partial copy that contradicts the next source. */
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
    private readonly marks: SideMarks,
    private readonly listener: JoinListener,
  ) {
    this.side = new SideChoice(core, (peer) => listener.ask(peer));
  }

  update(contact: Contact): void {
    const { core, partitions, decrees } = this;
    const { peer, message, isManual } = contact;
    if (core.phase === 'joining' && !this.prepareJoin(contact)) return;
    if (isManual && this.isSideless(contact)) this.release(peer);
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
    if (isManual && isTogether(peer) && message.phase !== 'joining') this.marks.merge(message.marks);
    // The sides had already met. Only a decree that one of them had not executed kept them separated.
    if (isTogether(peer) && partitions.separated.has(peer.node.incarnation)) partitions.merge([peer]);
  }

  /** A joining node is on no side yet. It joins the side of its source. Returns false if it ignores this clock. */
  private prepareJoin({ peer, message, isFirst, isManual }: Contact): boolean {
    const { core, decrees } = this;
    const isReady = message.phase === 'ready';
    if (this.hasSide(peer, isFirst && isManual)) return true;
    const { isBlank } = core.state;
    if (isManual && isBlank && isReady) {
      // The relation may be from the time when both nodes were joining.
      if (peer.relation === 'together') core.relate(peer, 'unlinked');
      if (!this.side.accepts(peer, message.apart)) return false;
      this.forgetSide();
    }
    const hasLostSide = isManual && this.hasLostSide(peer, message);
    if (!isBlank && isReady && (hasLostSide || decrees.hasCancelledWhatIsApplied(peer))) {
      this.listener.restart();
      return false;
    }
    if (isBlank || isReady) decrees.adopt(peer);
    return true;
  }

  /** Whether all ready peers are on other sides, so none of them may complete this node's copy. */
  private hasLostSide(sender: Peer, message: ClockMessage): boolean {
    const isElsewhere = (peer: Peer): boolean =>
      this.partitions.separated.has(peer.node.incarnation) ||
      this.marks.isConcurrent(peer.marks) ||
      (peer === sender && this.isNamed(message));
    return this.core.peers
      .where(({ presence, phase }) => presence === 'up' && phase === 'ready')
      .every(isElsewhere);
  }

  /** A node without entries is separated only from the nodes that its source is separated from. */
  private forgetSide(): void {
    const { core } = this;
    this.marks.clear();
    this.partitions.separated.clear();
    for (const peer of core.peers.where(({ relation }) => relation === 'apart'))
      core.relate(peer, 'unlinked');
  }

  /** Whether the peer has no entries, and has not chosen another side. An earlier failure of it needs no choice then. */
  private isSideless({ peer, message }: Contact): boolean {
    const isBlank =
      message.phase === 'joining' && peer.ahead === 0 && peer.clock.every((counter) => counter === 0);
    return isBlank && !this.isNamed(message) && !this.marks.isConcurrent(message.marks);
  }

  private release(peer: Peer): void {
    this.partitions.separated.delete(peer.node.incarnation);
    if (peer.relation === 'apart') this.partitions.merge([peer]);
  }

  /** Whether the sender is separated from this node. */
  private isNamed({ apart }: ClockMessage): boolean {
    return apart.some(({ incarnation }) => incarnation === this.core.self.incarnation);
  }

  /** Whether this clock shows that the peer comes from another side. */
  private isMet(contact: Contact): boolean {
    const { core } = this;
    const { separated } = this.partitions;
    const { peer, message, isManual } = contact;
    const contradicts = this.contradicts(contact);
    const isFirst = contact.isFirst || (isManual && this.hasCaughtUp(peer));
    const isOpposite = isManual && isFirst && this.marks.isConcurrent(message.marks);
    const isSeparated = separated.has(peer.node.incarnation) || isOpposite;
    separated.forgetFormer(peer);
    const isNamed = this.isNamed(message) && (!isManual || core.hasStore || !core.state.isBlank);
    const isElsewhere = isSeparated || (isManual && contradicts) || isNamed;
    // The peer may have sent its clock before it learned of a merge.
    const isMerged = core.now.mono < peer.mergedAt + STANDS_MS;
    // The peer has learned of the merge, so it is apart from now on only if it says so again.
    if (!isNamed) peer.mergedAt = -Infinity;
    // One node may have missed that the other one considered it failed. Both wait, as soon as one of them does.
    const isMissed = isManual && peer.relation === 'together';
    return isElsewhere && !isMerged && (isFirst || isMissed || contradicts);
  }

  /** Whether only decrees kept this joining node and the peer apart until now. It may have chosen its side since their first clock. */
  private hasCaughtUp(peer: Peer): boolean {
    return this.core.phase === 'joining' && peer.relation === 'behind' && this.decrees.equals(peer);
  }

  /** Whether one side has applied a decree that the other has cancelled. Cancels it here if no choice is needed. */
  private contradicts({ peer, message, isManual }: Contact): boolean {
    const opposite = this.decrees.contradicting(peer);
    const joining = [this.core.phase, message.phase].filter((phase) => phase === 'joining').length;
    // A joining node with a source keeps the states of that source.
    const isFree = joining === 2 && !this.hasSide(peer, false);
    if (!isManual || isFree) for (const id of opposite) this.decrees.cancel(id);
    // After a later `keep`, one of the two takes over the states of the other.
    return joining === 0 && opposite.length > 0 && !this.decrees.isUnfinished(peer);
  }

  /** Whether this joining node had a source before this clock. */
  private hasSide(sender: Peer, isFirst: boolean): boolean {
    const isSource = (peer: Peer): boolean => isTogether(peer) && peer.phase === 'ready';
    return this.core.peers.all().some((peer) => isSource(peer) && !(isFirst && peer === sender));
  }
}
