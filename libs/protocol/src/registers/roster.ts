/**
 * The directories of the voters (R2; docs/internals/adr/0008). A list of voters ends with its processes, but the roster is a
 * register, and is on the disks with the state that it protects. Each answer needs a majority of it, and so does each survey. Any
 * process counts for the seat of its directory, and copies of a directory share that one seat.
 */
import { homeOf } from '../directory.js';
import { isObserver, type Incarnation, type NodeName } from '../node.js';
import type { Seat } from '../voter-list.js';
import type { PartContext } from './part-context.js';
import { ROSTER } from './keys.js';
import { rosterFromValue, type Groups } from './roster-value.js';
import { half, isMajority, majority, reachedByCount } from '../quorum.js';
import { invariant } from '../error.js';
import type { Seats } from './seats.js';

/** Time for which `size` nodes wait for directories that they lack, in milliseconds. */
const PATIENCE_MS = 30_000;

/** The number that a node has reached; -1 for none. */
type Progress = (node: Incarnation) => number;

export class Roster {
  /** The voters without a link, if the others are too few. */
  missing: readonly NodeName[] = [];
  /** A listed address is silent, so the missing voters may run behind a partition, and new nodes do not replace them. */
  mayBeCutOff = false;
  /** The revisions of the rosters that linked peers have loaded. */
  readonly loaded = new Map<Incarnation, number>();
  private parsed: { readonly value: string | undefined; readonly groups: Groups } = {
    value: undefined,
    groups: [],
  };
  private ended: readonly NodeName[] = [];
  private replacedAt = Infinity;

  constructor(private readonly context: PartContext & { readonly seats: Seats }) {}

  /** None without disks, or without a list. */
  get groups(): Groups {
    const { table, config } = this.context;
    const value = config.list && table.all.get(ROSTER)?.value;
    if (value !== this.parsed.value) this.parsed = { value, groups: value ? rosterFromValue(value) : [] };
    return this.parsed.groups;
  }

  get isBinding(): boolean {
    return this.groups.length > 0;
  }

  /** The missing directories count as lost (V8). */
  get isWaived(): boolean {
    const { missing, ended } = this;
    if (missing.length === 0) return false;
    return this.context.now.mono >= this.replacedAt || missing.every((name) => ended.includes(name));
  }

  /**
   * Whether the loaded roster is the last one. A and B lose their seats to C, and later start without it. Half of a roster stores
   * its change, so one of the two has loaded a later roster, and they do not resume.
   */
  get resumes(): boolean {
    const { revision, loaded } = this;
    if (revision === undefined || !this.isBinding) return false;
    if ([...loaded.values()].some((theirs) => theirs > revision)) return false;
    return this.isWaived || this.isMetBy((node) => node === this.context.self || loaded.has(node));
  }

  get nextDeadline(): number {
    return this.replacedAt > this.context.now.mono ? this.replacedAt : Infinity;
  }

  /** This node and the linked members. */
  get present(): Incarnation[] {
    const { config, peers } = this.context;
    return [config.self, ...peers.values()]
      .filter((node) => !isObserver(node))
      .map((node) => node.incarnation);
  }

  sendRevision(peer: Incarnation): void {
    const { revision } = this;
    if (revision !== undefined) this.context.sendToLinked([peer], { type: 'loaded', revision });
  }

  waive(ended: readonly string[]): void {
    this.ended = this.missing.filter((name) => ended.includes(name) || this.ended.includes(name));
  }

  /** An operator recovers on the last node, and an empty one starts later and leads. It needs the waiver, after it has got the roster. */
  sendWaiver(to: Incarnation): void {
    if (this.ended.length > 0) this.context.sendToLinked([to], { type: 'waive', names: this.ended });
  }

  /** The highest number that this share of each group has reached. */
  reached(share: 'half' | 'majority', progress: Progress, groups = this.groups): number {
    let lowest = Infinity;
    for (const group of groups) {
      invariant(group.length > 0, 'each group of the roster has a seat');
      const count = share === 'half' ? half(group.length) : majority(group.length);
      lowest = Math.min(lowest, reachedByCount(this.bySeat(group, progress), count) ?? -1);
    }
    return lowest;
  }

  /** Whether these nodes have all acknowledged changes between them. */
  isMetBy(counts: (node: Incarnation) => boolean): boolean {
    const { seats, config } = this.context;
    const progress: Progress = (node) => (counts(node) ? 0 : -1);
    if (this.reached('majority', progress) >= 0) return true;
    // If the other half had continued alone, the engine would have its list (V7).
    if (!config.list?.engineLeaseMs || !seats.list || seats.mayBeOld) return false;
    return this.reached('half', progress, [...this.groups, seats.list.voters]) >= 0;
  }

  /** Call it when the links, the roster or the list have changed. */
  review(): void {
    const { groups } = this;
    const { config, now } = this.context;
    const absent = (group: readonly Seat[]): NodeName[] => {
      const numbers = this.bySeat(group, () => 0);
      return group.filter((_, at) => numbers[at] !== 0).map(({ name }) => name);
    };
    this.missing = this.isMetBy(() => true) ? [] : [...new Set(groups.flatMap(absent))];
    if (this.missing.length === 0) this.ended = [];
    const size = config.list?.size ?? Infinity;
    // One voter is cut off, and empty nodes start beside it. If they replaced directories that still run, both sides would decide.
    const areReplaced =
      this.missing.length > 0 &&
      !this.mayBeCutOff &&
      this.present.length >= size &&
      groups.every(({ length }) => length <= size);
    this.replacedAt = areReplaced ? Math.min(this.replacedAt, now.mono + PATIENCE_MS) : Infinity;
  }

  /** Defined for a loaded state, if a quorum may be too few nodes for a founding (V4). */
  private get revision(): number | undefined {
    const { table, config } = this.context;
    const { size = 0, sizeMin = 1, engineLeaseMs } = config.list ?? {};
    if (!table.isLoaded || table.isSpare || engineLeaseMs || isMajority(sizeMin, size)) return undefined;
    return table.all.get(ROSTER)?.revision ?? table.position?.version;
  }

  /** No process counts for two seats. */
  private bySeat(group: readonly Seat[], progress: Progress): number[] {
    const free = this.present.sort((one, other) => progress(other) - progress(one));
    return group.map(({ incarnation }) => {
      const at = free.findIndex((node) => homeOf(node) === homeOf(incarnation));
      const [heir] = at < 0 ? [] : free.splice(at, 1);
      return heir === undefined ? -1 : progress(heir);
    });
  }
}
