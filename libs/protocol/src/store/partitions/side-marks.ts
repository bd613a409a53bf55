/**
 * Identifies the side of a node with manual recovery, also after restarts (P4). The marks are a version vector by node name. A node
 * raises its own mark when it becomes ready, and when it is separated from another node. Marks spread only between nodes that exchange
 * entries, and a joining node copies them from its source. Concurrent vectors therefore belong to different sides (Parker et al.,
 * "Detection of Mutual Inconsistency in Distributed Systems", 1983).
 */
import { plausibleMax } from '../../instant.js';
import type { NodeName } from '../../node.js';
import type { Core } from '../core.js';
import type { Mark } from '../message.js';

/** Number of clock rounds until a mark is stable, and that repeat a change. A blocked node runs no rounds. */
const ROUNDS = 4;

export class SideMarks {
  private readonly marks = new Map<NodeName, Mark>();
  /** This node's marks of separations that are not stable yet, with the round in which they become stable. */
  private readonly unstable = new Map<number, number>();
  private round = 0;
  private changedIn = -Infinity;

  constructor(private readonly core: Core) {}

  /** The next round must send the marks. */
  get hasNews(): boolean {
    return this.round <= this.changedIn + ROUNDS;
  }

  list(): Mark[] {
    return [...this.marks.values()];
  }

  /** Records that this node is on this side now. */
  raise(cause: 'joined' | 'separated'): void {
    const { self, now, hasStore, config } = this.core;
    if (!this.core.isManual || !hasStore || config.self.role === 'observer') return;
    const last = this.marks.get(self.name)?.count ?? this.forgottenUpTo(this.list());
    // An earlier process with this name may have left a mark on an unreachable side. The wall clock orders the two.
    const count = Math.max(last + 1, Math.floor(now.wall));
    this.setOwn(count, 0);
    if (cause === 'separated') this.unstable.set(this.round + ROUNDS, count);
  }

  /** Takes over the marks of a node on this side. Ignores implausible numbers (W7). */
  merge(marks: readonly Mark[]): void {
    const max = plausibleMax(this.core.now.wall);
    for (const mark of marks) if (mark.stable <= mark.count && mark.count <= max) this.set(mark);
  }

  clear(): void {
    this.marks.clear();
    this.unstable.clear();
  }

  nextRound(): void {
    const count = this.unstable.get(++this.round);
    this.unstable.delete(this.round);
    if (count !== undefined) this.setOwn(count, count);
  }

  /** Whether each node has a stable mark that the other lacks. Newer marks may still be on their way within one side. */
  isConcurrent(theirs: readonly Mark[]): boolean {
    const mine = this.list();
    return this.hasUnknown(mine, theirs) && this.hasUnknown(theirs, mine);
  }

  /** Whether this side has merged with the one that had these marks. */
  covers(theirs: readonly Mark[]): boolean {
    return (
      theirs.length > 0 && theirs.every(({ name, count }) => count <= (this.marks.get(name)?.count ?? 0))
    );
  }

  /**
   * Whether a peer has the same marks, including this node's own. This node raised its mark when it was separated from the peer, so
   * other nodes have connected the two since.
   */
  isBridged(theirs: readonly Mark[]): boolean {
    const counts = countsOf(theirs);
    return (
      counts.has(this.core.self.name) &&
      counts.size === this.marks.size &&
      this.list().every(({ name, count }) => counts.get(name) === count)
    );
  }

  private hasUnknown(marks: readonly Mark[], others: readonly Mark[]): boolean {
    const [counts, forgotten] = [countsOf(others), this.forgottenUpTo(others)];
    return marks.some(({ name, stable }) => stable > (counts.get(name) ?? forgotten));
  }

  /** A full list has dropped the lowest marks. */
  private forgottenUpTo(marks: readonly Mark[]): number {
    return marks.length < this.core.options.marksMax ? 0 : Math.min(...marks.map(({ count }) => count));
  }

  private setOwn(count: number, stable: number): void {
    this.set({ name: this.core.self.name, count, stable, votes: this.core.votes });
  }

  private set(mark: Mark): void {
    const { marks } = this;
    const known = marks.get(mark.name);
    if (known === undefined && mark.count <= this.forgottenUpTo(this.list())) return;
    if (known !== undefined && known.count >= mark.count && known.stable >= mark.stable) return;
    const latest = known === undefined || mark.count > known.count ? mark : known;
    marks.set(mark.name, { ...latest, stable: Math.max(mark.stable, known?.stable ?? 0) });
    this.changedIn = this.round;
    if (marks.size <= this.core.options.marksMax) return;
    marks.delete(this.list().reduce((one, other) => (other.count < one.count ? other : one)).name);
  }
}

export function countsOf(marks: readonly Mark[]): ReadonlyMap<NodeName, number> {
  return new Map(marks.map(({ name, count }) => [name, count]));
}
