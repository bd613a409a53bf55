/**
 * The leader changes the list of voters (V1, V2, V7). It holds its answers back, waits until a majority of the new list has all that
 * it has answered, and then lets its lease keep the list. So the next leader finds the last state, with the old list or the new one.
 *
 *   state      the list must change   the voters consent   a majority of the new list has the state   the lease has kept it
 *   settled    proposing
 *   proposing                         copying
 *   copying                                                pending
 *   pending                                                                                           settled
 */
import type { Incarnation } from '../node.js';
import { areSameSeats, hasSeat, reachedByMajority, type Seat } from '../voter-list.js';
import type { RegisterContext } from './context.js';
import type { Followers } from './followers.js';
import { isBar, isLock, PROBE } from './keys.js';
import type { ListOptions } from './machine.js';
import type { RegisterChange } from './message.js';
import { RosterChange } from './roster-change.js';
import { Proposals } from './proposals.js';
import { startOf } from './replica.js';

/** A voter keeps its seat for this time without a link, because links are replaced now and then, in milliseconds. */
const UNLINKED_MS = 500;

export class Seating {
  private readonly proposals: Proposals;
  private readonly rosterChange: RosterChange;
  /** Monotonic time at which the next voter without a link counts as gone. */
  private goneAt = Infinity;
  /** While copying: the version that the new list needs. */
  private goal: number | undefined;
  /** The longest time to live of a lock in this term, in milliseconds. */
  private lockMs = 0;
  private unlinkedSince = new Map<Incarnation, number>();
  /** This term has had links to half of the voters, so it did not begin as the one that continues without them. */
  private hadVoters = false;
  /** The roster follows only a list that is written. A second survey in one term may have interrupted that, or changed the roster. */
  private owesRoster: boolean;

  constructor(
    private readonly context: RegisterContext,
    private readonly options: ListOptions,
    private readonly token: number,
    private readonly followers: Followers,
    private readonly append: (change: RegisterChange) => void,
  ) {
    this.owesRoster = context.disk !== undefined || context.roster.isBinding;
    this.proposals = new Proposals(context, token);
    this.rosterChange = new RosterChange(context, options, followers, append);
    for (const [key, { ttlMs }] of context.table.all)
      if (isLock(key) || isBar(key)) this.lockMs = Math.max(this.lockMs, Math.ceil(ttlMs));
  }

  get nextDeadline(): number {
    return Math.min(this.goneAt, this.proposals.nextDeadline);
  }

  get isSettled(): boolean {
    return this.goal === undefined && this.context.seats.pending === undefined;
  }

  get awaitsAcks(): boolean {
    return !this.isSettled || this.rosterChange.isDropping;
  }

  /** A leader without the state must know how long locks may be held. */
  lockAsked(ttlMs: number): void {
    if (ttlMs <= this.lockMs) return;
    this.lockMs = Math.ceil(ttlMs);
    this.review();
  }

  review(): void {
    const { context, token, lockMs, proposals } = this;
    const { seats, self, table } = context;
    const current = seats.list?.voters ?? [];
    const gone = this.goneAmong(current);
    this.hadVoters ||= seats.writtenIn === token || 2 * this.unlinkedSince.size <= current.length;
    if (seats.pending !== undefined) return proposals.rest();
    if (this.goal === undefined) this.rosterChange.settle();
    const isOwn = seats.writtenIn === token && !this.owesRoster;
    if (isOwn && !this.rosterChange.isDropping) seats.dismissLeavers();
    const wanted = seats.isListing ? this.next(current, gone) : current;
    const isChange = !areSameSeats(wanted, current);
    const asks = isChange && current.length > 0 && context.config.leads(token);
    if (!asks) proposals.rest();
    const voters = current.length === 0 || (asks && proposals.ask(current, wanted)) ? wanted : current;
    const isSame = !isChange || voters === current;
    const isAbandoned = !isChange && proposals.isOpen;
    const isWritten = seats.list === undefined || (isOwn && seats.list.lockMs >= lockMs && !isAbandoned);
    // A link can look open for seconds after a cut, while other nodes acknowledge plain writes that this voter lacks.
    if (!isSame && this.goal === undefined && current.length > 0) this.probe();
    this.goal = isSame && isWritten ? undefined : (this.goal ?? table.position?.version ?? 0);
    if (!context.config.leads(token)) return;
    // The others may be a majority behind a partition. If none of them takes the lease, the next term continues without them.
    const reached = wanted.filter((seat) => !gone.includes(seat));
    const isOutnumbered = 2 * gone.length > current.length && 2 * reached.length < current.length;
    if (isOutnumbered && this.hadVoters && this.options.engineLeaseMs)
      return context.emit({ type: 'stepDown' });
    if (this.goal === undefined) return this.rosterChange.settle();
    if (reachedByMajority(voters, (voter) => this.followers.versionOf(voter)) < this.goal) return;
    // The last leader has all registers, but a plain write needs only a majority, which may be the missing one (V7).
    const dropsMajority = 2 * this.unlinkedSince.size > current.length;
    // Voters that fail together are noticed one by one. Half of them must answer, or a majority could be replaced unnoticed.
    const { goal } = this;
    const answering = current.filter(({ incarnation }) => this.followers.versionOf(incarnation) >= goal);
    if (!dropsMajority && 2 * answering.length < current.length) return;
    if (!this.rosterChange.prepare(voters)) return;
    this.goal = undefined;
    this.owesRoster = false;
    if (dropsMajority && !context.roster.isBinding && seats.doubted !== seats.version) {
      seats.doubted = seats.version;
      context.report({ cause: 'votersLost', conflicts: [] });
    }
    seats.pending = { version: startOf(token, seats.version), author: self, voters, lockMs };
    context.emit({ type: 'keepList', token, list: seats.pending });
  }

  /** Appends a change without effect. A follower that acknowledges it was in contact afterwards. */
  private probe(): void {
    this.append({ key: PROBE, register: undefined });
  }

  private next(current: readonly Seat[], gone: readonly Seat[]): readonly Seat[] {
    const { size = 0, sizeMin, engineLeaseMs } = this.options;
    const { seats, self } = this.context;
    const leaving = current.filter(({ incarnation }) => seats.declines(incarnation));
    const staying = current.filter((seat) => !gone.includes(seat) && !leaving.includes(seat));
    const wanted = [...staying];
    for (const seat of this.applicants(current)) if (seats.hasRoom(wanted)) wanted.push(seat);
    const added = wanted.slice(staying.length);
    const areEnough = wanted.length >= sizeMin || !seats.hasRoom(wanted);
    if (current.length === 0) return areEnough ? wanted : current;
    // Another system replaces the list in one atomic step. Too few to decide must not take the seats of those that may be cut off.
    if (engineLeaseMs) return gone.length > 0 && !areEnough ? current : wanted;
    const without = (seat: Seat | undefined): Seat[] => current.filter((other) => other !== seat);
    // A shorter list would need as many votes, and a voter that is only cut off could not help with them when it returns.
    const isShortest = current.length + added.length <= Math.min(size, 2 * sizeMin - 1);
    const removes = leaving.length > 0 || (areEnough && !isShortest);
    if (removes && gone.length > 0 && current.length > 1) return without(gone[0]);
    if (added.length > 0) return [...current, ...added.slice(0, 1)];
    const rest = without(leaving.find(({ incarnation }) => incarnation !== self) ?? leaving[0]);
    return rest.length > 2 * gone.length ? rest : current;
  }

  /** Nodes that have the state and want a seat, this one first. */
  private applicants(current: readonly Seat[]): Seat[] {
    const { config, peers, seats } = this.context;
    return [config.self, ...peers.values()]
      .filter(
        ({ incarnation }) =>
          seats.wishes.get(incarnation) === 'now' &&
          !hasSeat(current, incarnation) &&
          this.followers.versionOf(incarnation) > 0,
      )
      .map(({ name, incarnation }) => ({ name, incarnation }));
  }

  private goneAmong(voters: readonly Seat[]): Seat[] {
    const { peers, self, now } = this.context;
    const unlinked = voters.filter(({ incarnation }) => incarnation !== self && !peers.has(incarnation));
    const sinceOf = ({ incarnation }: Seat): number => this.unlinkedSince.get(incarnation) ?? now.mono;
    this.unlinkedSince = new Map(unlinked.map((seat) => [seat.incarnation, sinceOf(seat)]));
    this.goneAt = Math.min(
      ...unlinked.map((seat) => sinceOf(seat) + UNLINKED_MS).filter((at) => at > now.mono),
    );
    return unlinked.filter((seat) => sinceOf(seat) + UNLINKED_MS <= now.mono);
  }
}
