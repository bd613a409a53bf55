/**
 * The schedules of one handler that this node will soon run, or delete. It holds one for each free slot, and a stock that follows its
 * pace. It asks for more only when it can hold more, so a backlog that does not move costs nothing (Q9).
 */
import type { IndexedSchedule } from '../../../../backend/schedule-index.js';
import { HORIZON_MS, SPARE, type Demand, type Question } from './demand.js';
import type { HeldRows } from './held-rows.js';
import { AHEAD_MS, RESERVED_MS } from './reservations.js';

/** The stock lasts for about this time, in milliseconds. What a node has reserved, idle nodes cannot take. */
const STOCK_MS = { alone: 2_000, reserved: 500 };
/** The next read follows when this part of the stock is left. */
const LOW = 1 / 4;
/** A schedule for now may be so many milliseconds ahead, because the clock of its caller is not that of the cluster. */
const NOW_MS = 20;

export class DueLane {
  /** The last read, if this node's own writes may add to its answer. */
  private covered: { readonly until: number; readonly limit: number } | undefined;
  /** Since when the index may have had more than this node has taken. */
  fullSince: number | undefined;
  /** Since when rows have waited for their key in the index. */
  parkedSince: number | undefined;
  /** The number of rows at which more are read. */
  private refillAt = 0;
  private reserves = false;
  /** The number of schedules that the last read took, if it left others for the other nodes. */
  private lastPart = 0;
  /** The number of runs that have recently ended. It fades with the monotonic time since `at`. */
  private readonly pace = { ends: 0, at: 0 };

  /** `passOn` asks another runner to read. */
  constructor(
    private readonly state: 'waiting' | 'givenUp',
    private readonly held: HeldRows,
    private readonly passOn?: () => void,
  ) {}

  /** The index may have more, and most of what was read has begun. */
  get isLow(): boolean {
    return this.fullSince !== undefined && this.size <= this.refillAt;
  }

  /** The next regular read may come too late for a schedule that was not admitted. */
  get needsWake(): boolean {
    return this.reserves || this.fullSince !== undefined;
  }

  /** Since when the rows that enter now may have waited for a slot. */
  get backlogSince(): number | undefined {
    return this.parkedSince === undefined
      ? this.fullSince
      : Math.min(this.parkedSince, this.fullSince ?? Infinity);
  }

  private get size(): number {
    return this.held[this.state].size;
  }

  /** A schedule has given up its slot. */
  noteEnd(): void {
    this.pace.ends = this.measurePace() + 1;
  }

  /** A time in which this node could not run anything was no wait for a slot. */
  restart(): void {
    this.fullSince &&= this.held.all.now();
    this.parkedSince &&= this.held.all.now();
  }

  /** Whether a schedule that this node has written enters without a read. It must not overtake those in the index. */
  admits(dueAt: number): boolean {
    const { covered, held } = this;
    if (covered === undefined || dueAt > covered.until) return false;
    if (this.size >= covered.limit || held.freeBytes <= 0) this.fullSince ??= held.all.now();
    return this.fullSince === undefined;
  }

  /** Whether this node runs a new schedule of its own without a reservation. It takes only one, so that a batch is shared. */
  keeps(dueAt: number, demand: Demand): boolean {
    return demand.freeSlots === demand.concurrency && this.hasSlotFor(dueAt, demand);
  }

  /** Whether a schedule without a reservation would begin at once, and overtake none that this node knows of. */
  hasSlotFor(dueAt: number, { isRunner, isPaused, freeSlots }: Demand): boolean {
    const isFree = freeSlots > 0 && this.size === 0 && this.fullSince === undefined;
    return this.reserves && isRunner && !isPaused && isFree && dueAt <= this.held.all.now() + NOW_MS;
  }

  /** `allowance`: the budget allows so many more rows. */
  ask(demand: Demand, allowance: number): Question | undefined {
    const { held, state } = this;
    const now = held.all.now();
    const until = this.findHorizon(demand, now);
    this.reserves = state === 'waiting' && until > 0 && demand.share.count > 1;
    if (this.reserves || until < 0) this.covered = undefined;
    if (until < 0) {
      held.keepOnly(state, []);
      return (this.fullSince = undefined);
    }
    if (this.reserves) for (const id of this.listOlder(RESERVED_MS)) held.remove(id);
    // The ends of one round of long runs say nothing about the next ones, so they reserve no stock.
    const base = this.reserves ? -demand.concurrency : demand.concurrency;
    const wanted = Math.max(0, Math.min(Math.floor(this.measurePace()) + base, SPARE));
    const stock = allowance > 0 ? Math.min(wanted, this.size + allowance) : 0;
    if (demand.freeSlots > 0 || (stock > 0 && this.size <= stock * LOW))
      return this.reserves
        ? this.askForMore(demand, stock, now)
        : this.askForFirst(demand, stock, until, now);
    this.fullSince ??= now;
    this.refillAt = Infinity;
    return undefined;
  }

  /** Asks for the earliest rows. The answer replaces what this node holds. */
  private askForFirst({ freeSlots }: Demand, stock: number, until: number, now: number): Question {
    const { held, state } = this;
    // Rows that are due and do not begin in a free slot must not keep out the others.
    const stuck = freeSlots > 0 && held.freeBytes > 0 ? this.listOlder(HORIZON_MS).length : 0;
    const limit = Math.max(this.size, freeSlots + Math.min(stock + stuck, SPARE));
    const known = held.listRevisions(state);
    const take = (rows: readonly IndexedSchedule[]): void => {
      held.keepOnly(state, rows);
      const fresh = rows.filter(({ id, revision }) => known.get(id) !== revision);
      this.enter(fresh, freeSlots, rows.length >= limit, now);
      this.covered = { until, limit };
      this.refillAt = this.size * LOW;
    };
    return { query: { handler: held.handler, state, until, limit, known }, reserves: false, take };
  }

  /** Asks to reserve further rows. The answer adds to what this node holds. Schedules that are not due yet never keep out due ones. */
  private askForMore({ freeSlots, share }: Demand, stock: number, now: number): Question {
    const { held, state } = this;
    const looksAhead = this.size < freeSlots + stock;
    const limit = freeSlots + Math.max(0, stock - this.size);
    const take = (rows: readonly IndexedSchedule[]): void => {
      const isCut = rows.length >= limit;
      this.enter(rows, freeSlots, isCut || !looksAhead, now);
      this.refillAt = isCut ? this.size - rows.length * (1 - LOW) : this.size * LOW;
    };
    const until = looksAhead ? now + AHEAD_MS : now;
    const whole = { query: { handler: held.handler, state, until, limit }, reserves: true, take };
    // With short runs or a backlog, all nodes get work anyway.
    if (stock > 0 || this.fullSince !== undefined) return whole;
    return { ...whole, narrow: (unreserved) => this.askForPart(whole, unreserved, share.count) };
  }

  /** Leaves the other runners their parts of a batch. The part doubles while they do not take theirs. */
  private askForPart({ query, take }: Question, unreserved: number, runners: number): Question | undefined {
    const endsInSecond = Math.round((this.measurePace() * 1_000) / STOCK_MS.reserved);
    const part = Math.max(Math.ceil(unreserved / runners), 2 * this.lastPart, endsInSecond);
    const limit = Math.min(query.limit, part);
    this.lastPart = 0;
    if (unreserved === 0) {
      take([]);
      return undefined;
    }
    const takePart = (rows: readonly IndexedSchedule[]): void => {
      take(rows);
      if (rows.length < limit || unreserved <= limit) return;
      if (limit < query.limit) this.lastPart = limit;
      this.passOn?.();
    };
    return { query: { ...query, limit }, reserves: true, take: takePart };
  }

  private enter(rows: readonly IndexedSchedule[], freeSlots: number, hasMore: boolean, now: number): void {
    const { all } = this.held;
    let entered = 0;
    all.backlogSince = this.backlogSince;
    for (const row of rows) {
      if (entered >= freeSlots && row.bytes.length > this.held.freeBytes) break;
      this.held.put(this.state, row);
      entered++;
    }
    all.backlogSince = undefined;
    this.fullSince = hasMore || entered < rows.length ? (this.fullSince ?? now) : undefined;
  }

  /** The greatest due time that concerns this node; negative if none does. Manual runs have the due time 0. */
  private findHorizon({ isRunner, isPaused, share, keepFailedMs = Infinity }: Demand, now: number): number {
    if (!isRunner) return -1;
    if (this.state === 'waiting') return isPaused ? 0 : now + HORIZON_MS;
    return share.index === 0 ? now + HORIZON_MS - keepFailedMs : -1;
  }

  private listOlder(ms: number): string[] {
    const before = this.held.all.mono() - ms;
    return [...this.held[this.state]].filter(([, { since }]) => since < before).map(([id]) => id);
  }

  private measurePace(): number {
    const { pace } = this;
    const mono = this.held.all.mono();
    pace.ends *= Math.exp(Math.min(0, pace.at - mono) / STOCK_MS[this.reserves ? 'reserved' : 'alone']);
    pace.at = mono;
    return pace.ends;
  }
}
