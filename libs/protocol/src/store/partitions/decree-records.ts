/**
 * The decrees that exclude other choices on this node (P4): reservations, recent merges, and each `keep` that is still in progress.
 */
import type { Core } from '../core.js';
import type { Choice, Decree } from '../message.js';
import { isLinked } from '../replication/peers.js';
import type { Replica } from '../state/entry.js';
import { counterIn } from '../state/version-vector.js';
import { sideOf, type Decrees } from './decrees.js';
import type { Partitions } from './partitions.js';
import { clockOf } from './create-decree.js';

export interface ChoiceRequest {
  readonly partition: string;
  readonly choice: Choice;
  readonly sides: readonly (readonly Replica[])[];
}

export interface Standing {
  readonly decree: Decree;
  /** False for a reservation. */
  readonly isDecided: boolean;
}

/**
 * How long a reservation and a decided `merge` exclude other choices, in milliseconds. This is longer than `DECISION_MS`, so a
 * decision reaches the voters first. A `keep` has no such limit, because it creates new replicas.
 */
export const STANDS_MS = 10_000;

export class DecreeRecords {
  /** Reservations and merges, with the monotonic time of their arrival. */
  private readonly recent = new Map<string, Standing & { readonly at: number }>();

  constructor(
    private readonly core: Core,
    private readonly decrees: Decrees,
    private readonly partitions: Partitions,
  ) {}

  reserve(decree: Decree): void {
    if (!this.recent.has(decree.id)) this.add({ decree, isDecided: false });
  }

  /** Ends the reservation. `Decrees` remembers a `keep`. */
  decided(decree: Decree): void {
    this.recent.delete(decree.id);
    if (decree.choice.kind === 'merge') this.add({ decree, isDecided: true });
  }

  /** The valid decree for the same sides, if there is one. */
  earlier(request: ChoiceRequest): Standing | undefined {
    return this.standing().find(({ decree }) => isAboutSame(decree, request));
  }

  /**
   * A valid decree for one side of the request and a third one, which the request does not consider. It drops that side, or it merges
   * the side that the request would drop.
   */
  overlapping(request: ChoiceRequest): Standing | undefined {
    const overlaps = (decree: Decree): boolean => {
      if (decree.choice.kind === 'merge')
        return decree.sides.filter((side) => meets(side, droppedBy(request))).length === 1;
      const replacing = droppedBy(decree).filter((replica) => this.isReachable(replica));
      return meets(replacing, request.sides.flat());
    };
    return this.standing().find(({ decree }) => !isAboutSame(decree, request) && overlaps(decree));
  }

  /** Whether another decree prevents this one. */
  excludes(decree: Decree): boolean {
    const earlier = this.earlier(decree)?.decree ?? decree;
    return earlier.id !== decree.id || this.overlapping(decree) !== undefined;
  }

  private add(standing: Standing): void {
    this.recent.set(standing.decree.id, { ...standing, at: this.core.now.mono });
    const [oldest = ''] = this.recent.keys();
    if (this.recent.size > this.core.options.decreesMax) this.recent.delete(oldest);
  }

  /** A node that is down may never execute its decree, and must not block further choices. */
  private isReachable({ incarnation }: Replica): boolean {
    const peer = this.core.peers.get(incarnation);
    return peer === undefined ? incarnation === this.core.self.incarnation : isLinked(peer);
  }

  /** Decided decrees come first. */
  private standing(): Standing[] {
    const { core, decrees, partitions } = this;
    const keeps = decrees.all().filter((decree) => !this.isCancelled(decree) && !this.hasMerged(decree));
    const recent = [...this.recent.values()].filter(({ at }) => core.now.mono < at + STANDS_MS);
    return [
      ...keeps.map((decree) => ({ decree, isDecided: true })),
      // The same sides may have merged and separated again since.
      ...recent.filter(
        ({ decree, isDecided, at }) => isDecided && (partitions.metAt(decree.sides) ?? at) <= at,
      ),
      ...recent.filter(({ decree, isDecided }) => !isDecided && decrees.get(decree.id) === undefined),
    ];
  }

  /** The kept side became unreachable before the copy was complete. A new choice is possible. */
  private isCancelled({ id }: Decree): boolean {
    if (this.decrees.stateOf(id) === 'cancelled') return true;
    return this.core.peers.where((peer) => isLinked(peer) && peer.decrees.get(id) === 'cancelled').length > 0;
  }

  /** The kept side knows void dots, so the sides have merged without this decree. */
  private hasMerged({ choice, sides, voided }: Decree): boolean {
    if (choice.kind !== 'keep') return false;
    const clock = clockOf(this.core, sideOf(sides, choice.side) ?? []) ?? [];
    const { origins } = this.core.state;
    return voided.some(({ replica, counter }) => counterIn(clock, origins.of(replica).index) > counter);
  }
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
