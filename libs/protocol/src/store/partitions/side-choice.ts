/**
 * The side of a waiting partition that a joining node copies (P4). The node returns to the side of its earlier incarnation, which is
 * the one that lost it last, or never. With a new name, it joins the side that was larger. Otherwise a rolling restart could move all
 * nodes of a side to the other one, and end the partition without a choice.
 */
import type { Core } from '../core.js';
import type { Absence } from '../message.js';
import { isLinked, isPresent, type Peer } from '../replication/peers.js';

interface Heard {
  /** Monotonic time at which the peer lost a process with this node's name. Infinity if it has not. */
  readonly lostAt: number;
  /** Number of replicas that it is apart from. */
  readonly apart: number;
}

export class SideChoice {
  /** The ready peers that were heard. */
  private readonly heard = new Map<Peer, Heard>();
  /** Monotonic time of the first of them. */
  private since = Infinity;

  constructor(
    private readonly core: Core,
    /** Asks a peer for its clock. */
    private readonly ask: (peer: Peer) => void,
  ) {}

  /** Whether this node joins the side of this ready peer now. If it prefers another peer, it asks that one for its clock. */
  accepts(peer: Peer, apart: readonly Absence[]): boolean {
    const { self, now, peers, options } = this.core;
    this.since = Math.min(this.since, now.mono);
    // Delays vary, so later clocks would change the order of the peers.
    const lostAt = this.heard.get(peer)?.lostAt ?? this.lostAt(apart);
    this.heard.set(peer, { lostAt, apart: apart.length });
    const isLate = now.mono >= this.since + WAIT_ROUNDS * options.clockIntervalMs;
    // A clock is ignored if it arrives before membership has reported its sender.
    const isUnheard = (other: Peer): boolean =>
      other.replica === undefined || (other.phase === 'ready' && !this.heard.has(other));
    const isMissing = peers.where((other) => isPresent(other) && isUnheard(other)).length > 0;
    // Membership may not have reported the other side yet.
    const isUnmet = ({ name }: Absence): boolean =>
      name !== self.name && !peers.all().some(({ node }) => node.name === name);
    const isUnsure = (apart.length > 0 && isMissing) || (lostAt < Infinity && apart.some(isUnmet));
    if (isUnsure && !isLate) return false;
    const best = this.best() ?? peer;
    if (best !== peer) this.ask(best);
    else this.heard.clear();
    return best === peer;
  }

  /** A side that was apart from fewer nodes is larger. */
  private best(): Peer | undefined {
    const linked = [...this.heard].filter(([peer]) => isLinked(peer));
    const order = (one: Heard, other: Heard): number =>
      one.lostAt === other.lostAt ? one.apart - other.apart : other.lostAt - one.lostAt;
    return linked.sort(([, one], [, other]) => order(one, other))[0]?.[0];
  }

  private lostAt(apart: readonly Absence[]): number {
    const { self, now } = this.core;
    const ages = apart.filter(({ name }) => name === self.name).map(({ ageMs }) => ageMs);
    return ages.length === 0 ? Infinity : now.mono - ages.reduce((one, other) => Math.min(one, other));
  }
}

/** Number of clock intervals that the node waits for members that are up and unreachable. */
const WAIT_ROUNDS = 2;
