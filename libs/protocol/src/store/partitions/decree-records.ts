/**
 * The decrees that a voter has recorded (P4). It determines which of them are valid for the current partition.
 */
import type { Core } from '../core.js';
import type { Choice, Decree, DecreeRecord } from '../message.js';
import { isLinked } from '../replication/peers.js';
import type { Replica } from '../state/entry.js';
import { counterIn } from '../state/version-vector.js';
import { sideOf, wholeAge, type Decrees, type Sides } from './decrees.js';
import type { Partitions } from './partitions.js';
import { clockOf } from './create-decree.js';

export interface ChoiceRequest {
  readonly partition: string;
  readonly choice: Choice;
  readonly sides: readonly (readonly Replica[])[];
}

interface Recorded {
  readonly decree: Decree;
  /** A quorum has recorded the decree. */
  readonly isDecided: boolean;
  /** Monotonic time of the record on this node. */
  readonly at: number;
  /** The sides of which this node knew every replica at that time. */
  readonly knownSides: Sides;
}

/**
 * How long a `merge` is valid and excludes other choices, in milliseconds. All reachable nodes learn of it in this time, and a
 * new partition takes longer. A `keep` has no such limit, because it creates new replicas.
 */
export const MERGE_STANDS_MS = 10_000;

export class DecreeRecords {
  private readonly byId = new Map<string, Recorded>();

  constructor(
    private readonly core: Core,
    private readonly decrees: Decrees,
    private readonly partitions: Partitions,
  ) {}

  add(decree: Decree, isDecided: boolean, ageMs = 0): void {
    const before = this.byId.get(decree.id);
    if (before?.isDecided === true) return;
    const at = before?.at ?? this.core.now.mono - ageMs;
    const latest = before !== undefined && before.decree.token > decree.token ? before.decree : decree;
    const knownSides =
      before?.knownSides ?? decree.sides.filter((side) => side.every((one) => this.isKnown(one)));
    this.byId.set(decree.id, { decree: latest, isDecided, at, knownSides });
    // All records must fit into the answer to a survey.
    for (const oldest of this.byId.keys()) {
      if (this.byId.size <= this.core.options.decreesMax) return;
      this.byId.delete(oldest);
    }
  }

  /** The valid records, for the answer to a survey. */
  valid(): DecreeRecord[] {
    const { mono } = this.core.now;
    return this.standing().map(({ decree, at }) => ({ decree, ageMs: wholeAge(mono - at) }));
  }

  undecided(): Decree[] {
    return this.standing().flatMap(({ decree, isDecided }) => (isDecided ? [] : decree));
  }

  /** The valid decree for the same sides, if there is one. */
  earlier(request: ChoiceRequest): Decree | undefined {
    return this.standing().find(({ decree }) => isAboutSame(decree, request))?.decree;
  }

  /**
   * A valid decree for one side of the request and a third one, which the request does not consider. It drops that side, or it merges
   * the side that the request would drop.
   */
  overlapping(request: ChoiceRequest): Decree | undefined {
    const overlaps = (decree: Decree): boolean => {
      if (decree.choice.kind === 'merge')
        return decree.sides.filter((side) => meets(side, droppedBy(request))).length === 1;
      const replacing = droppedBy(decree).filter((replica) => this.isReachable(replica));
      return meets(replacing, request.sides.flat());
    };
    return this.standing().find(({ decree }) => !isAboutSame(decree, request) && overlaps(decree))?.decree;
  }

  /** A peer is known until it leaves, or until a new process takes its name. */
  private isKnown({ incarnation }: Replica): boolean {
    return incarnation === this.core.self.incarnation || this.core.peers.get(incarnation) !== undefined;
  }

  /** A node that is down may never execute its decree, and must not block further choices. */
  private isReachable({ incarnation }: Replica): boolean {
    const peer = this.core.peers.get(incarnation);
    return peer === undefined ? incarnation === this.core.self.incarnation : isLinked(peer);
  }

  /** Of several records for the same sides, only the latest counts. The others were never decided. */
  private standing(): Recorded[] {
    const valid = [...this.byId.values()].filter((recorded) => this.stands(recorded));
    return valid.filter(
      (one) => !valid.some((other) => isLater(other, one) && isAboutSame(other.decree, one.decree)),
    );
  }

  /** The kept side became unreachable before the copy was complete. A new choice is possible. */
  private isCancelled({ id }: Decree): boolean {
    if (this.decrees.stateOf(id) === 'cancelled') return true;
    return this.core.peers.where((peer) => isLinked(peer) && peer.decrees.get(id) === 'cancelled').length > 0;
  }

  /** Whether the decree applies to the current partition. The same sides may have merged and separated again since. */
  private stands({ decree, isDecided, at, knownSides }: Recorded): boolean {
    if (this.isCancelled(decree)) return false;
    // The partition ends with one of its sides. A later leader must not decide the choice for another partition.
    if (!isDecided && knownSides.some((side) => !side.some((one) => this.isKnown(one)))) return false;
    const isForgotten = isDecided && this.decrees.stateOf(decree.id) === undefined;
    if (decree.choice.kind === 'keep') return !isForgotten && !this.hasMerged(decree);
    const isFresh = this.core.now.mono < at + MERGE_STANDS_MS;
    return isFresh && (this.partitions.metAt(decree.sides) ?? -Infinity) <= at;
  }

  /** The kept side knows void dots, so the sides have merged without this decree. */
  private hasMerged({ choice, sides, voided }: Decree): boolean {
    if (choice.kind !== 'keep') return false;
    const clock = clockOf(this.core, sideOf(sides, choice.side) ?? []) ?? [];
    const { origins } = this.core.state;
    return voided.some(({ replica, counter }) => counterIn(clock, origins.of(replica).index) > counter);
  }
}

function isLater(one: Recorded, other: Recorded): boolean {
  return one.isDecided === other.isDecided ? one.decree.token > other.decree.token : one.isDecided;
}

function meets(some: readonly Replica[] = [], others: readonly Replica[] = []): boolean {
  return some.some((one) =>
    others.some(
      ({ incarnation, generation }) => incarnation === one.incarnation && generation === one.generation,
    ),
  );
}

/** The replicas whose changes a choice drops. */
function droppedBy({ choice, sides }: ChoiceRequest): readonly Replica[] {
  if (choice.kind === 'merge') return [];
  const kept = sideOf(sides, choice.side);
  return sides.filter((side) => side !== kept).flat();
}

/** Whether each side of the decree shares a replica with a side of the request, and its kept side has not split since. */
function isAboutSame({ choice, sides: decreed }: Decree, { sides }: ChoiceRequest): boolean {
  const [a, b] = decreed;
  const [x, y] = sides;
  const kept = choice.kind === 'keep' ? sideOf(decreed, choice.side) : undefined;
  if (meets(kept, x) && meets(kept, y)) return false;
  return (meets(a, x) && meets(b, y)) || (meets(a, y) && meets(b, x));
}

export function isSameChoice({ choice: one, sides }: Decree, { choice: other }: ChoiceRequest): boolean {
  if (one.kind === 'merge' || other.kind === 'merge') return one.kind === other.kind;
  return sides.some(
    (side) =>
      side.some(({ incarnation }) => incarnation === one.side) &&
      side.some(({ incarnation }) => incarnation === other.side),
  );
}
