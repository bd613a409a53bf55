/** How many indexed schedules of each handler are due, and since when the earliest tick has waited. */
import { waitingSinceOf } from '@nest-cluster/protocol';
import type { DueQuery, IndexedSchedule, ScheduleCounts } from '../../../backend/schedule-index.js';
import type { HandlerCounts } from '../schedule-counts.js';
import type { IndexRequests } from './index-requests.js';
import { queryOldest } from './keys/bays.js';
import { NEVER, readableOf } from './rows.js';

/** A count may stop here, because other statements wait behind it. */
const COUNTED_MAX = 250_000;
/** The time until the next count, for each handler and each schedule that was counted, in milliseconds. */
const REST_MS = { handler: 50, row: 0.1 };
/** Most rows that are read of one handler. */
const READ_MAX = 100;
/** Most rows that are read of all handlers whose backlog stands still. Their bytes are sent only once. */
const STILL_MAX = 500;

interface Seen {
  readonly id: string;
  readonly revision: number;
  /** A row says only when it was due, which may be before it was made. */
  readonly since: number;
  /** The row waits only for a report or for its deletion, so it is no due work. */
  readonly isIdle: boolean;
  /** The previous read has found the same row. */
  readonly isKnown: boolean;
}

export class IndexBacklog {
  /** The rows of the last read, by handler. */
  private seen = new Map<string, readonly Seen[]>();
  private readonly counted = new Map<string, number>();
  /** Monotonic time from which known backlogs are counted again. */
  private countAt = 0;

  constructor(private readonly parksRows: (handler: string) => boolean) {}

  describe(handler: string): Pick<HandlerCounts, 'due' | 'dueAt'> {
    const rows = this.seen.get(handler) ?? [];
    const due = Math.max(0, (this.counted.get(handler) ?? 0) - rows.filter(({ isIdle }) => isIdle).length);
    return { due, dueAt: Math.min(...rows.map(({ since }) => since)) };
  }

  async measure(requests: IndexRequests, all: readonly ScheduleCounts[], now: number): Promise<void> {
    const shared = { until: now, includesHeld: true };
    const late = all
      .filter(({ firstDueAt = NEVER }) => firstDueAt <= now)
      .map(({ handler, running, firstDueAt }, _at, { length }): DueQuery => {
        // Without a runner, rows that are no due work stay at the head.
        const head = this.seen.get(handler)?.[0];
        const isStill = head?.isKnown && (running === 0 || firstDueAt === 0);
        const limit = isStill ? Math.ceil(STILL_MAX / length) : 1;
        return { handler, state: 'waiting', limit, ...shared };
      });
    // A tick also waits behind the run of its own schedule.
    const busy = all
      .filter(({ running }) => running > 0)
      .map(({ handler }): DueQuery => ({ handler, state: 'running', limit: READ_MAX, ...shared }));
    const oldest: DueQuery[] = [];
    for (const query of late)
      if (this.parksRows(query.handler)) oldest.push(...(await queryOldest(requests, query)));
    await this.readWaits(requests, [...late, ...oldest, ...busy]);
    await this.count(requests, late);
  }

  private async readWaits(requests: IndexRequests, asked: readonly DueQuery[]): Promise<void> {
    const before = this.seen;
    const queries = requests.large.limitQueries(asked).map((query) => ({
      ...query,
      known: new Map(before.get(query.handler)?.map(({ id, revision }) => [id, revision])),
    }));
    const answers = asked.length > 0 ? await requests.askDue(queries) : [];
    this.seen = new Map();
    for (const [at, { handler, state, after, until }] of queries.entries()) {
      const rows = (answers[at] ?? []).map((row): Seen => {
        const { id, revision } = row;
        const known = before.get(handler)?.find((each) => each.id === id && each.revision === revision);
        const since = known?.since ?? readWaitingSince(row);
        return {
          id,
          revision,
          since,
          isIdle: state === 'waiting' && after === undefined && since > until,
          isKnown: known !== undefined,
        };
      });
      this.seen.set(handler, [...(this.seen.get(handler) ?? []), ...rows]);
    }
  }

  private async count(requests: IndexRequests, late: readonly DueQuery[]): Promise<void> {
    const { counted } = this;
    const mono = requests.settings.runtime.mono();
    const names = new Set(late.map(({ handler }) => handler));
    for (const handler of counted.keys()) if (!names.has(handler)) counted.delete(handler);
    const asked = late.filter(({ handler }) => mono >= this.countAt || !counted.has(handler));
    let restMs = 0;
    // One request for all handlers would hold up the claims and calls behind it.
    for (const query of asked) {
      const [count = 0] = await requests.ask(
        async (index, signal) =>
          index.countDue?.([{ ...query, limit: COUNTED_MAX }], signal) ??
          (
            await index.due([{ ...query, limit: requests.large.limitRows(query.handler, READ_MAX) }], signal)
          ).map(({ length }) => length),
      );
      counted.set(query.handler, count);
      restMs += REST_MS.handler + Math.min(count, COUNTED_MAX) * REST_MS.row;
    }
    this.countAt = Math.max(this.countAt, mono + restMs);
  }
}

/** A row that cannot be read counts as failing, and not as due. */
function readWaitingSince(row: IndexedSchedule): number {
  const { record } = readableOf(row);
  return record ? waitingSinceOf(record) : Infinity;
}
