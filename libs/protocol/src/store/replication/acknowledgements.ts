/**
 * Writes of this node that wait for acknowledgements (S1, S2). A peer acknowledges all dots up to a counter. The writes of a
 * level therefore wait in the order of their dots, and one comparison per acknowledgement resolves any number of them.
 */
import { Fifo } from '../../fifo.js';
import { isObserver, type Incarnation } from '../../node.js';
import { hasSeat, type Seat } from '../../voter-list.js';
import type { StoreEffects } from '../effects.js';
import type { AckLevel } from '../machine.js';
import { isPresent, isTogether, type Peer, type Peers } from './peers.js';
import { majority, reachedByMajority } from '../../quorum.js';

interface Waiting {
  readonly id: number;
  readonly counter: number;
  readonly until: number;
}

/** Below all counters. A node that has written nothing has the counter 0. */
const NO_ACK = -1;

const descending = (one: number, other: number): number => other - one;

export class Acknowledgements {
  private readonly local = new Fifo<Waiting>();
  private readonly quorum = new Fifo<Waiting>();
  private readonly all = new Fifo<Waiting>();
  /** The last own write on this node's disk. Every level waits for it (R1). Infinite without a disk. */
  synced = Infinity;
  /** Size of a quorum, including this node. Unknown until the first `quorum` input. */
  needed = Infinity;
  /** A quorum includes a majority of these voters; empty without a list (V1). */
  listed: readonly Seat[] = [];
  /** While the list changes, also a majority of these. */
  proposed: readonly Seat[] = [];
  /** See `Holders.needed`. */
  holders: readonly Incarnation[] | undefined = [];
  hadList = false;

  constructor(
    private readonly peers: Peers,
    private readonly effects: StoreEffects,
    private readonly timeoutMs: number,
    /** This node is a voter. */
    private readonly votes: boolean,
    private readonly self: Incarnation,
    /** The copy of a client ends with its script, so each of its writes needs at least a quorum. */
    private readonly isClient = false,
  ) {}

  get size(): number {
    return this.local.size + this.quorum.size + this.all.size;
  }

  /** Adds a write that was just sent, by its counter. */
  add(id: number, counter: number, asked: AckLevel, mono: number): void {
    const level = this.isClient && asked === 'local' ? 'quorum' : asked;
    const needsNoPeer =
      level === 'local' || (level === 'quorum' && this.others <= 0 && this.ackedByListed() === Infinity);
    if (needsNoPeer && counter <= this.synced) this.effects.push({ type: 'acked', id });
    else {
      const line = this[level];
      line.push({ id, counter, until: mono + this.timeoutMs });
      if (level === 'all') this.release(line, this.ackedByAll());
    }
  }

  /** Whether the peers that get this node's writes now are too few for this level. Each write asks, so it allocates nothing. */
  lacksNodes(level: AckLevel): boolean {
    if (!this.needsQuorum(level)) return false;
    let missing = this.others;
    for (const peer of this.peers.all())
      if (peer.votes && isTogether(peer) && peer.report.phase !== 'joining' && --missing <= 0) break;
    return missing > 0 || this.lacksMajority(this.listed) || this.lacksMajority(this.proposed);
  }

  /** Resolves writes after an acknowledgement, or a change of the peers. */
  review(): void {
    if (this.local.size > 0) this.release(this.local, Infinity);
    if (this.quorum.size > 0) this.release(this.quorum, Math.min(this.ackedByQuorum(), this.ackedByListed()));
    if (this.all.size > 0) this.release(this.all, this.ackedByAll());
  }

  expire(mono: number): void {
    for (const line of [this.local, this.quorum, this.all]) {
      for (let first = line.first; first !== undefined && first.until <= mono; first = line.first) {
        line.shift();
        const late =
          first.counter > this.synced ? 'the disk of this node has not stored' : 'too few nodes acknowledged';
        this.fail(first.id, `${late} the write in time; it may still spread`);
      }
    }
  }

  failAll(reason: string): void {
    for (const line of [this.local, this.quorum, this.all])
      for (let write = line.shift(); write !== undefined; write = line.shift()) this.fail(write.id, reason);
  }

  get nextDeadline(): number {
    return Math.min(
      this.local.first?.until ?? Infinity,
      this.quorum.first?.until ?? Infinity,
      this.all.first?.until ?? Infinity,
    );
  }

  /** `all` counts only the nodes that are up, unless this node has no seat and is alone. */
  private needsQuorum(level: AckLevel): boolean {
    if (level === 'quorum' || this.isClient) return true;
    if (level === 'local' || this.listed.length === 0 || hasSeat(this.listed, this.self)) return false;
    return !this.peers.all().some(countsForAll);
  }

  private lacksMajority(voters: readonly Seat[]): boolean {
    let missing = majority(voters.length);
    for (const { incarnation } of voters) {
      const peer = this.peers.get(incarnation);
      if ((peer ? isTogether(peer) : incarnation === this.self) && --missing === 0) return false;
    }
    return voters.length > 0;
  }

  private fail(id: number, reason: string): void {
    this.effects.push({ type: 'failed', id, code: 'CLUSTER_QUORUM_UNAVAILABLE', reason });
  }

  private release(line: Fifo<Waiting>, byPeers: number): void {
    const counter = Math.min(byPeers, this.synced);
    for (let first = line.first; first !== undefined && first.counter <= counter; first = line.first) {
      line.shift();
      this.effects.push({ type: 'acked', id: first.id });
    }
  }

  /** Number of other voters in a quorum. */
  private get others(): number {
    return this.needed - Number(this.votes);
  }

  /**
   * The highest counter that a quorum of voters holds (S2). Joining nodes do not count, because they may discard a partial copy
   * of a side that is gone (P4).
   */
  private ackedByQuorum(): number {
    if (this.others <= 0) return Infinity;
    const acked: number[] = [];
    for (const peer of this.peers.all())
      if (peer.votes && isPresent(peer) && peer.report.phase !== 'joining') acked.push(peer.acks.counter);
    if (this.others === 1) return Math.max(NO_ACK, ...acked);
    acked.sort(descending);
    return acked[this.others - 1] ?? NO_ACK;
  }

  private ackedByListed(): number {
    return Math.min(
      this.ackedByMajority(this.listed),
      this.ackedByMajority(this.proposed),
      this.ackedByHolders(),
    );
  }

  /** A number of nodes need not include the last voters or the first of the next list, and those can start alone (R1). */
  private ackedByHolders(): number {
    if (this.hadList || this.holders?.length === 0) return Infinity;
    return this.holders ? Math.min(...this.holders.map((node) => this.ackedBy(node))) : NO_ACK;
  }

  private ackedByMajority(voters: readonly Seat[]): number {
    if (voters.length === 0) return Infinity;
    return reachedByMajority(voters, (voter) => this.ackedBy(voter));
  }

  private ackedBy(node: Incarnation): number {
    if (node === this.self) return Infinity;
    const peer = this.peers.get(node);
    return peer && isPresent(peer) ? peer.acks.counter : NO_ACK;
  }

  private ackedByAll(): number {
    let lowest = this.ackedByHolders();
    for (const peer of this.peers.all()) {
      if (countsForAll(peer)) lowest = Math.min(lowest, Math.max(peer.acks.counter, peer.acks.since));
    }
    if (this.isClient) return Math.min(lowest, this.ackedByQuorum(), this.ackedByListed());
    // A node without a seat may be leaving, so its own copy is never enough (V2).
    return lowest === Infinity && !hasSeat(this.listed, this.self) ? this.ackedByListed() : lowest;
  }
}

function countsForAll(peer: Peer): boolean {
  return !isObserver(peer.node) && isPresent(peer) && peer.state !== 'apart';
}
