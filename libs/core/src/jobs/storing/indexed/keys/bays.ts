/**
 * How a due row is parked in the bay of its key (Q15). Like a reservation, parking changes only the sort time of the row. That becomes a
 * value between the reservations and all true due times: the hash of the key times `WIDTH`, plus the due time in seconds. So a bay is a
 * range of the index that moves with the clock, and has its oldest row first. Nodes that know no keys run parked rows as overdue work.
 */
import { hashText } from '@nest-cluster/protocol';
import type { DueQuery, IndexedSchedule, ScheduleIndex } from '../../../../backend/schedule-index.js';
import type { IndexRequests } from '../index-requests.js';
import { reservationAt } from '../window/reservations.js';

const BAYS = 1_000_000;
const DAY = 86_400;
/** A bay covers nine days before now, and one for clocks that are ahead. Older rows drift into the bay before it, and are found there. */
const WIDTH = 10 * DAY;
const BAYS_START = 1e11;
/** As a time, this is in 2001. */
export const BAYS_END = 1e12;
/** Most bays in one list. */
export const LISTED_MAX = 256;

export function canPark(index: ScheduleIndex, now: number): boolean {
  return index.listGroups !== undefined && index.reserve !== undefined && now > BAYS_END;
}

export function bayOf(key: string): number {
  return hashText(key) % BAYS;
}

export function sortTimeIn(bay: number, dueAt: number, now: number): number {
  return BAYS_START + bay * WIDTH + Math.floor(Math.max(dueAt / 1_000, now / 1_000 - WIDTH / 2));
}

export function queryBay(handler: string, bay: number, limit: number, now: number): DueQuery {
  const after = startOf(bay, now) - 1;
  return { handler, state: 'waiting', after, until: Math.min(after + WIDTH, BAYS_END), limit };
}

/** The bays with rows, beginning at `from`. The lower its `rank`, the earlier was the first row of a bay due. */
export async function listBays(
  requests: IndexRequests,
  handler: string,
  from: number,
  now: number,
): Promise<readonly { readonly bay: number; readonly rank: number }[]> {
  const origin = startOf(0, now);
  // Each value that `readUnparked` leaves out is in some bay, even one that a wrong clock has written.
  const after = Math.max(startOf(from, now) - 1, reservationAt(now).until);
  const query = { handler, after, until: BAYS_END, width: WIDTH, offset: origin % WIDTH, limit: LISTED_MAX };
  const firsts = await requests.ask(async (index, signal) => (await index.listGroups?.(query, signal)) ?? []);
  return firsts.map((at) => ({ bay: Math.floor((at - origin) / WIDTH), rank: (at - query.offset) % WIDTH }));
}

/** The first row of the index need not be the oldest. These queries find the oldest of the listed bays, and the first row behind them. */
export async function queryOldest(requests: IndexRequests, due: DueQuery): Promise<readonly DueQuery[]> {
  const bays = await listBays(requests, due.handler, -Infinity, due.until);
  const oldest = bays.toSorted((one, other) => one.rank - other.rank).slice(0, 1);
  return [...oldest.map(({ bay }) => startOf(bay, due.until) - 1), BAYS_END].map((after) => ({
    ...due,
    after,
    limit: 1,
  }));
}

/** Answers the queries with the rows before and behind the bays. */
export async function readUnparked(
  index: ScheduleIndex,
  queries: readonly DueQuery[],
  reserves: boolean,
  now: number,
  signal: AbortSignal,
): Promise<readonly (readonly IndexedSchedule[])[]> {
  const reservation = reservationAt(now);
  if (reserves && index.reserve) return index.reserve(queries, { ...reservation, until: BAYS_END }, signal);
  const halves = queries.flatMap((query) => [
    { ...query, until: reservation.until },
    { ...query, after: BAYS_END },
  ]);
  const answers = await index.due(halves, signal);
  return queries.map(({ limit }, at) =>
    answers
      .slice(2 * at, 2 * at + 2)
      .flat()
      .slice(0, limit),
  );
}

function startOf(bay: number, now: number): number {
  return sortTimeIn(bay, now, now) + DAY - WIDTH;
}
