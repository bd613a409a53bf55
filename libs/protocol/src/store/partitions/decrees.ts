/**
 * The decrees that this node knows, and the state of each `keep` (P4). Two replicas exchange entries only if they know the same
 * decrees in the same states. Void entries therefore never reach a store that has applied the decree.
 *
 *   state      void dots here   kept side copied   kept side gone   merged with a replica that cancelled
 *   (unknown)  pending          –                  –                –          (without void dots: applied)
 *   pending                     applied            cancelled
 *   applied                                                         cancelled
 *   cancelled
 *
 * A node with void dots cancels a decree at once if its side is not dropped, or if it has replicated with another node since the
 * decision. These nodes may have acknowledged quorum writes, for example together with restarted voters (S2). The age of a decree
 * counts the time that nodes have held it, and their pauses before they read it. It does not count the time on the network, so a
 * decree that is forwarded at once has the age 0.
 */
import { elapsedMs, type Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import type { Decree, DecreeRecord, DecreeState, KnownDecree } from '../message.js';
import type { Peer } from '../replication/peers.js';
import type { Replica } from '../state/entry.js';
import { counterIn } from '../state/version-vector.js';

export interface Learned extends DecreeRecord {
  /** How long the message may have waited during a pause of this node, in milliseconds. */
  readonly waitedMs: number;
}

interface Known {
  readonly decree: Decree;
  readonly learnedAt: Instant;
  /** Its age at that time, in milliseconds. */
  readonly ageMs: number;
  state: DecreeState;
}

export class Decrees {
  private readonly known = new Map<string, Known>();

  constructor(private readonly core: Core) {}

  list(): KnownDecree[] {
    return [...this.known.values()].map(({ decree, state }) => ({ id: decree.id, state }));
  }

  get(id: string): Decree | undefined {
    return this.known.get(id)?.decree;
  }

  /** Whether the decree is known, or so old that `add` would forget it immediately. */
  has(decree: Decree): boolean {
    if (this.known.has(decree.id)) return true;
    const oldest = this.oldest();
    const isFull = this.known.size >= this.core.options.decreesMax;
    return isFull && oldest !== undefined && this.isBefore(decree, oldest);
  }

  stateOf(id: string): DecreeState | undefined {
    return this.known.get(id)?.state;
  }

  all(): Decree[] {
    return [...this.known.values()].map(({ decree }) => decree);
  }

  pending(): Decree[] {
    return [...this.known.values()].flatMap(({ decree, state }) => (state === 'pending' ? decree : []));
  }

  /**
   * Adds a `keep` and forgets the oldest one above the limit. A node that never learned of a forgotten decree is merged (P4).
   * The order of age is the same on all nodes. Otherwise nodes would send each other forgotten decrees forever.
   */
  add({ decree, ageMs, waitedMs }: Learned, isDropped: boolean): DecreeState {
    const { now, replicatedAt } = this.core;
    // This node has acknowledged nothing during a pause of its own, but others may have.
    const mayDrop = isDropped && replicatedAt <= now.mono - ageMs;
    const state = !this.holdsVoid(decree) ? 'applied' : mayDrop ? 'pending' : 'cancelled';
    this.known.set(decree.id, { decree, learnedAt: now, ageMs: ageMs + waitedMs, state });
    const oldest = this.oldest();
    if (this.known.size > this.core.options.decreesMax && oldest !== undefined) this.known.delete(oldest.id);
    return state;
  }

  change(from: DecreeState, to: DecreeState): void {
    for (const known of this.known.values()) if (known.state === from) known.state = to;
  }

  /** Whether this node may have entries that are void for the peer. */
  hasCancelledWhatIsApplied(peer: Peer): boolean {
    return this.contradicting(peer).some((id) => this.stateOf(id) === 'cancelled');
  }

  /** Takes over the states of a peer. For a node without a side. */
  adopt(peer: Peer): void {
    for (const [id, known] of this.known) {
      const theirs = peer.decrees.get(id);
      if (theirs === 'applied' || theirs === 'cancelled') known.state = theirs;
    }
  }

  cancel(id: string): void {
    const known = this.known.get(id);
    if (known !== undefined) known.state = 'cancelled';
  }

  /** Cancels the decrees between these sides. */
  cancelBetween(sides: Sides): void {
    const listed = incarnationsOf(sides);
    for (const known of this.known.values()) {
      const isAbout = known.decree.sides.every((side) =>
        side.some(({ incarnation }) => listed.has(incarnation)),
      );
      if (isAbout && known.state !== 'pending') known.state = 'cancelled';
    }
  }

  /** Takes over the states of the peer whose copy replaced the store. */
  takeOver(peer: Peer): void {
    for (const known of this.known.values())
      known.state =
        peer.decrees.get(known.decree.id) ?? (known.state === 'pending' ? 'applied' : known.state);
  }

  /** Decrees that the peer does not know. */
  unknownTo(peer: Peer): DecreeRecord[] {
    return [...this.known.values()]
      .filter(({ decree }) => !peer.decrees.has(decree.id))
      .map(({ decree, learnedAt, ageMs }) => ({
        decree,
        ageMs: wholeAge(ageMs + elapsedMs(learnedAt, this.core.now)),
      }));
  }

  /** Whether the peer knows the same decrees in the same states. */
  equals(peer: Peer): boolean {
    if (peer.decrees.size !== this.known.size) return false;
    return [...this.known].every(([id, { state }]) => peer.decrees.get(id) === state);
  }

  /** Whether one of the two has yet to learn or execute a decree that this node knows. */
  isUnfinished(peer: Peer): boolean {
    return [...this.known].some(
      ([id, { state }]) => state === 'pending' || (peer.decrees.get(id) ?? 'pending') === 'pending',
    );
  }

  /** Decrees that one of the two has applied and the other has cancelled. Only a merge can reunite these replicas. */
  contradicting(peer: Peer): string[] {
    return [...this.known].flatMap(([id, { state }]) => {
      const theirs = peer.decrees.get(id);
      const differ =
        (state === 'applied' && theirs === 'cancelled') || (state === 'cancelled' && theirs === 'applied');
      return differ ? id : [];
    });
  }

  /** Orders by the id: by its term, then by its number. The order is the same on all nodes. */
  private isBefore({ id }: Decree, other: Decree): boolean {
    const [term, otherTerm] = [this.termIn(id), this.termIn(other.id)];
    if (term !== otherTerm) return term < otherTerm;
    return id.length === other.id.length ? id < other.id : id.length < other.id.length;
  }

  /** An unknown, higher term counts as the oldest, because the decree may be false and must not displace real ones. */
  private termIn(id: string): number {
    const term = Number.parseInt(id, 10);
    return term <= this.core.tokenMax ? term : 0;
  }

  private oldest(): Decree | undefined {
    let oldest: Decree | undefined;
    for (const { decree } of this.known.values())
      if (oldest === undefined || this.isBefore(decree, oldest)) oldest = decree;
    return oldest;
  }

  private holdsVoid({ voided }: Decree): boolean {
    const { state, self } = this.core;
    const highest = state.knowledge.highest();
    return voided.some(
      ({ replica, counter }) =>
        isSame(replica, self) || counterIn(highest, state.origins.of(replica).index) > counter,
    );
  }
}

/** An age for a message. It may be based on one that a peer has forged (W7). */
export function wholeAge(ms: number): number {
  return Math.min(Math.round(ms), Number.MAX_SAFE_INTEGER);
}

function isSame(one: Replica, other: Replica): boolean {
  return one.incarnation === other.incarnation && one.generation === other.generation;
}

export type Sides = readonly (readonly Replica[])[];

export function incarnationsOf(sides: Sides): ReadonlySet<Incarnation> {
  return new Set(sides.flat().map(({ incarnation }) => incarnation));
}

/** Whether the peer or its side is on one of the listed sides. */
export function isOnOne(listed: ReadonlySet<Incarnation>, { node, side }: Peer): boolean {
  return listed.has(node.incarnation) || (side !== undefined && listed.has(side.incarnation));
}

export function sideOf(sides: Sides, incarnation: Incarnation): readonly Replica[] | undefined {
  return sides.find((side) => side.some((replica) => replica.incarnation === incarnation));
}

/**
 * The nodes that a decree reunites with this one. Its own side is not among them: if that has split since, the parts need a
 * choice of their own.
 */
export function oppositeOf(sides: Sides, { config, peers }: Core): ReadonlySet<Incarnation> {
  const own = sideOf(sides, config.self.incarnation);
  const isTogether = ({ incarnation }: Replica): boolean => peers.get(incarnation)?.relation === 'together';
  const opposite = sides.filter((side) => (own === undefined ? !side.some(isTogether) : side !== own));
  return incarnationsOf(opposite.length > 0 ? opposite : sides);
}
