/**
 * How nodes that run a handler side by side get different schedules (Q13). A reservation changes only the sort time of a row: its
 * due time becomes the end of the reservation, in tenths of a second. That is far before all true due times, so the row still counts
 * as due, comes first when its reservation has ended, and is run by nodes that know no reservations. The claim alone decides who runs it.
 */
import type { DueQuery, ScheduleReservation } from '../../../../backend/schedule-index.js';

/** Other nodes get a schedule that has not begun after this time, in milliseconds. */
export const RESERVED_MS = 3_000;
/** A schedule is reserved at most so long before it is due, in milliseconds. It exceeds the interval of reads. */
export const AHEAD_MS = 1_200;
const UNIT_MS = 100;
/** So many due schedules are no small batch, so the count stops there. */
const COUNTED_MAX = 1_000;

export function reservationAt(now: number): ScheduleReservation {
  const inUnits = (ms: number): number => Math.floor((now + ms) / UNIT_MS);
  // A later end comes from a clock that is wrong, and does not count.
  return { after: inUnits(0), dueAt: inUnits(RESERVED_MS), until: inUnits(2 * RESERVED_MS) };
}

/** For each query, the number of its schedules that no node has reserved; `Infinity` if there are too many to count. */
export async function countUnreserved(
  queries: readonly DueQuery[],
  now: number,
  countDue: (queries: readonly DueQuery[]) => Promise<readonly number[] | undefined>,
): Promise<readonly number[]> {
  if (queries.length === 0) return [];
  const range = reservationAt(now);
  const counts = await countDue(
    queries.flatMap((query) =>
      [query.until, range.until, range.after].map((until) => ({ ...query, until, limit: COUNTED_MAX })),
    ),
  );
  return queries.map((_, at) => {
    const [all = Infinity, upToEnd = 0, before = 0] = counts?.slice(3 * at, 3 * at + 3) ?? [];
    return all < COUNTED_MAX ? all - (upToEnd - before) : Infinity;
  });
}
