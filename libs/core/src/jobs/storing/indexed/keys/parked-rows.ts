/**
 * Lets the keys of a handler take turns although this node holds only a few of its rows (Q15). Around each read of the unparked rows, it
 * parks those whose key must wait, and takes rows from the bays whose key has room. The claim still decides who runs a schedule, so a
 * mistake here changes only the order.
 */
import { isUrgent, reviewAtOf } from '@nest-cluster/protocol';
import { handlerKeyOf, idOf } from '../../keys-and-encoding.js';
import type { IndexRequests } from '../index-requests.js';
import { readableOf } from '../rows.js';
import type { Demand, HandlerKeys, Question } from '../window/demand.js';
import type { DueLane } from '../window/due-lane.js';
import type { HeldRows } from '../window/held-rows.js';
import { reservationAt, RESERVED_MS } from '../window/reservations.js';
import { BacklogSorter } from './backlog-sorter.js';
import { bayOf, canPark, listBays, LISTED_MAX, queryBay } from './bays.js';

/** The least time between two lists of all bays, in milliseconds. */
const LIST_MS = 200;
/** A stock is parked again when it is so many times too large. The measured pace swings by half. */
const STOCK_SLACK = 3;

interface Parts extends HandlerKeys {
  readonly held: HeldRows;
  readonly lane: DueLane;
  readonly requests: IndexRequests;
  readonly demand: () => Demand;
  /** Asks for a read. `isNewBay`: the other runners may not know of the parked rows. */
  readonly readAgain: (isNewBay: boolean) => void;
}

export class ParkedRows {
  /** Bays with rows, in the order of their turns. If there are too many, each leaves after its turn, and the list goes on at `listFrom`. */
  private readonly bays = new Set<number>();
  private knowsAll = true;
  private listFrom = -Infinity;
  private listAt = 0;
  /** The monotonic time at which a row was last known to be parked. */
  private parkedAt = -Infinity;
  /** The bays get as many turns as the unparked rows have had. */
  private owedTurns = 0;
  private endsAtLastRead = 0;
  /** The unparked rows have had their chance in this read, so the bays may fill what is left. */
  private hasAsked = false;
  private readonly sorter: BacklogSorter;

  constructor(private readonly parts: Parts) {
    this.sorter = new BacklogSorter(parts.held, parts.requests, parts.turns, (bay) => {
      // Bays that keep getting rows must not crowd out the next list.
      const isNewBay = this.knowsAll && !this.bays.has(bay) && this.bays.size < LISTED_MAX;
      if (isNewBay) this.bays.add(bay);
      this.noteWait();
      parts.readAgain(isNewBay);
    });
  }

  get isInUse(): boolean {
    const { requests, held, demand } = this.parts;
    const { isRunner, isPaused } = demand();
    return isRunner && !isPaused && canPark(requests.index, held.all.now());
  }

  get hasRows(): boolean {
    return this.bays.size > 0 || !this.knowsAll;
  }

  async prepareRead(): Promise<void> {
    const { held, turns, demand } = this.parts;
    turns.passTime(held.all.mono());
    this.parkSurplus(new Set());
    await this.updateBays();
    const turnsNow = Math.min(this.owedTurns, Math.max(demand().freeSlots, turns.ends - this.endsAtLastRead));
    this.endsAtLastRead = turns.ends;
    this.owedTurns -= turnsNow;
    await this.takeRows(turnsNow);
  }

  /** Asks in the stead of the lane. */
  ask(demand: Demand, allowance: number): Question | undefined {
    const { lane, turns } = this.parts;
    this.hasAsked = false;
    // Rows that cannot be parked would pile up in this node.
    if (!this.isInUse)
      return lane.ask(
        { ...demand, freeSlots: Math.max(0, demand.freeSlots - turns.countBlocked()) },
        allowance,
      );
    const question = lane.ask(demand, allowance);
    this.hasAsked = question !== undefined;
    return this.skipParked(question);
  }

  async finishRead(): Promise<void> {
    const { held, lane, turns, demand } = this.parts;
    const { freeSlots, share } = demand();
    if (this.hasAsked && this.hasRows) {
      const pace = [...turns.listKeys()].reduce((sum, key) => sum + turns.measurePace(key), 0);
      const stock = Math.min(pace - turns.runsMax - held.waiting.size, held.freeRows);
      await this.takeRows(freeSlots + Math.max(0, Math.floor(stock)));
    }
    // Several nodes would park the same rows.
    await this.sorter.sortPage(
      share.index === 0 && lane.fullSince !== undefined,
      this.bays,
      share.count === 1,
    );
  }

  private skipParked(question: Question | undefined): Question | undefined {
    if (question === undefined) return undefined;
    const take: Question['take'] = (rows) => {
      const fresh = new Set(rows.map(({ id }) => id).filter((id) => !this.parts.held.find(id)));
      question.take(rows);
      const kept = this.parkSurplus(fresh);
      this.owedTurns = this.hasRows ? Math.max(this.owedTurns, kept) : 0;
    };
    // The count for a narrower question would include the parked rows.
    const narrow = this.hasRows ? undefined : question.narrow;
    return {
      ...question,
      skipsParked: true,
      take,
      narrow: narrow && ((count) => this.skipParked(narrow(count))),
    };
  }

  /** Parks the held rows that will not begin soon. Returns the number of `fresh` rows that stay. */
  private parkSurplus(fresh: ReadonlySet<string>): number {
    const { held, turns, readRegister, demand } = this.parts;
    const { openSlots, share } = demand();
    const now = held.all.now();
    let kept = 0;
    for (const [key, names] of turns.waiting) {
      const stock = turns.measureStock(key);
      if (fresh.size > 0 && share.index === 0)
        for (const name of names.keys()) this.sorter.noteRow(name, key);
      if (names.size <= stock && !this.hasRows) continue;
      const bay = bayOf(key);
      let room = Math.max(Math.min(turns.countRoom(key), openSlots), stock > 1 ? STOCK_SLACK * stock : stock);
      for (const [name, since] of names) {
        const id = idOf(name);
        const register = held.waiting.has(id) && readRegister(name);
        if (!register) continue;
        const overtakes = fresh.has(id) && this.bays.has(bay) && !isUrgent(register.record);
        if (overtakes || (reviewAtOf(register.record) <= now && room-- <= 0)) {
          this.sorter.parkRow(id, register, bay);
          this.noteWait(since);
          held.remove(id);
        } else if (fresh.has(id)) kept++;
      }
    }
    return kept;
  }

  /** The time in a bay is a wait for a slot, which makes no tick late (C16). */
  private noteWait(since = this.parts.held.all.now()): void {
    const { lane, held } = this.parts;
    lane.parkedSince = Math.min(since, lane.backlogSince ?? since);
    this.parkedAt = held.all.mono();
  }

  private async updateBays(): Promise<void> {
    const { held, lane, requests } = this.parts;
    const mono = held.all.mono();
    if (this.knowsAll ? mono < this.listAt : this.bays.size >= LISTED_MAX / 2) return;
    const listed = new Set(
      (await listBays(requests, held.handler, this.listFrom, held.all.now())).map(({ bay }) => bay),
    );
    this.knowsAll = this.listFrom === -Infinity && listed.size < LISTED_MAX;
    this.listFrom = listed.size < LISTED_MAX ? -Infinity : Math.max(...listed) + 1;
    this.listAt = mono + LIST_MS;
    if (this.knowsAll) for (const bay of this.bays) if (!listed.has(bay)) this.bays.delete(bay);
    for (const bay of listed) this.bays.add(bay);
    if (this.hasRows) this.noteWait();
    // The last rows of a bay may still come back from a reservation.
    else if (lane.fullSince === undefined && mono > this.parkedAt + 2 * RESERVED_MS)
      lane.parkedSince = undefined;
  }

  private async takeRows(count: number): Promise<void> {
    const { held, lane, requests, turns, readAgain } = this.parts;
    const shares = count > 0 ? this.shareAmongBays(count) : [];
    if (shares.length === 0) return;
    const now = held.all.now();
    const queries = shares.map(({ bay, limit }) => queryBay(held.handler, bay, limit, now));
    const answers = await requests.askDue(
      queries,
      async (index, bounded, signal) => index.reserve?.(bounded, reservationAt(now), signal) ?? [],
    );
    held.all.backlogSince = lane.backlogSince;
    for (const [at, { bay, limit }] of shares.entries()) {
      const rows = answers[at] ?? [];
      this.bays.delete(bay);
      if (this.knowsAll && rows.length === limit) this.bays.add(bay);
      else if (this.knowsAll && this.hasRows) readAgain(false);
      for (const row of rows) {
        const stored = readableOf(row);
        if (bayOf(turns.keyOf(handlerKeyOf(row.id), stored.record)) !== bay) this.sorter.mixedBay = bay;
        held.put('waiting', row, stored);
      }
    }
    held.all.backlogSince = undefined;
  }

  /** Gives each of so many rows to the bay of which this node has the fewest, as the scheduler does with its slots. */
  private shareAmongBays(count: number): readonly { readonly bay: number; readonly limit: number }[] {
    const { turns, demand } = this.parts;
    const shares = new Map(
      Array.from(this.bays, (bay) => [bay, { bay, load: 0, room: turns.runsMax, stock: 1, limit: 0 }]),
    );
    for (const key of turns.listKeys()) {
      const share = shares.get(bayOf(key));
      if (share === undefined) continue;
      const waiting = turns.waiting.get(key)?.size ?? 0;
      share.room = Math.min(share.room, turns.countRoom(key) - waiting);
      share.stock = turns.measureStock(key) - waiting;
      share.load += turns.countRuns(key) + waiting;
      if (share.room <= 0 && !this.knowsAll) this.bays.delete(share.bay);
    }
    const forSlots = Math.min(count, demand().freeSlots);
    for (const [bound, rows] of [
      ['room', forSlots],
      ['stock', count - forSlots],
    ] as const)
      for (let open = [...shares.values()], left = rows, level = 0; left > 0 && open.length > 0; level++) {
        open = open.filter((share) => share.limit < share[bound]);
        for (const share of open) if (share.load + share.limit <= level && left-- > 0) share.limit++;
      }
    return [...shares.values()].filter(({ limit }) => limit > 0);
  }
}
