/**
 * The side of a waiting partition that a joining node copies (P4). The node returns to the side with the highest mark of its name.
 * Without such a side, it joins the one that was larger. Otherwise a rolling restart could move all nodes of a side to the other one,
 * and end the partition without a choice.
 */
import type { Core } from '../core.js';
import type { ClockExchange } from '../replication/clock-exchange.js';
import { isLinked, isPresent, type Peer } from '../replication/peers.js';
import { holderWaitMs } from '../replication/readiness.js';
import type { Replica } from '../state/entry.js';
import { counterIn } from '../state/version-vector.js';
import { countsOf } from './side-marks.js';

/** Number of clock intervals that the node waits for nodes that it has not heard. */
const WAIT_ROUNDS = 2;

export class SideChoice {
  /** Monotonic time of the first clock of a ready peer, since the node last chose a side. */
  private since = Infinity;

  constructor(
    private readonly core: Core,
    private readonly clocks: ClockExchange,
  ) {}

  /**
   * Whether this node joins the side of this ready peer now. If it prefers another peer, it asks that one for its clock.
   * `apart`: the replicas that the peer is separated from.
   */
  accepts(peer: Peer, apart: readonly Replica[]): boolean {
    const { now, peers, pauses } = this.core;
    this.since = Math.min(this.since, now.mono);
    if (now.mono < pauses.runningSince(this.since) + this.waitMs(peer, apart)) return false;
    const best = peers
      .where((other) => other.presence === 'up' && isLinked(other) && other.report.phase === 'ready')
      .reduce<Peer | undefined>((one, other) => (one && !this.prefers(other, one) ? one : other), undefined);
    const isBest = best === undefined || !this.prefers(best, peer);
    if (isBest) this.since = Infinity;
    else this.clocks.sendClock([best], true);
    return isBest;
  }

  /** A member of another side may be the only holder of acknowledged writes, and its main thread may be blocked (S2). */
  private waitMs(peer: Peer, apart: readonly Replica[]): number {
    const { core } = this;
    if (apart.some(({ incarnation }) => isSilent(core.peers.get(incarnation)))) return holderWaitMs(core);
    return this.mayMissSide(peer) ? WAIT_ROUNDS * core.options.clockIntervalMs : 0;
  }

  /** Whether a member has sent no clock yet, or membership has not reported a node that the peer knows. */
  private mayMissSide({ report: { marks } }: Peer): boolean {
    const { self, peers } = this.core;
    const present = peers.where(isPresent);
    const names = new Set([self.name, ...present.map(({ node }) => node.name)]);
    return (
      present.some(({ presence, replica }) => presence !== 'up' || replica === undefined) ||
      marks.some(({ name }) => !names.has(name))
    );
  }

  private prefers(one: Peer, other: Peer): boolean {
    const [ones, others] = [this.rank(one, other), this.rank(other, one)];
    const differences = ones.map((value, at) => value - (others[at] ?? 0));
    return (differences.find((difference) => difference !== 0) ?? 0) > 0;
  }

  /**
   * The criteria for a side, most important first. Its members are the names with a higher mark than on the other side. The names
   * that both sides know were members before the split. Crashes and replacements since then do not change their number.
   */
  private rank({ report: { marks }, clock }: Peer, other: Peer): number[] {
    const { self, state } = this.core;
    const counts = countsOf(other.report.marks);
    const members = marks.filter(({ name, count }) => count > (counts.get(name) ?? 0));
    const original = members.filter(({ name }) => counts.has(name));
    const ownOrigins = state.origins.list.filter(({ replica }) => replica.name === self.name);
    return [
      members.filter(({ name }) => name === self.name).length,
      // The node may have ended before it noticed the split. Only its own side has its last writes.
      ownOrigins.reduce((sum, { index }) => sum + counterIn(clock, index), 0),
      original.filter(({ votes }) => votes).length,
      original.length,
      members.length,
    ];
  }
}

function isSilent(peer: Peer | undefined): boolean {
  return peer?.presence === 'up' && (peer.replica === undefined || !isLinked(peer));
}
