/** How many indexed schedules of each handler are due, and since when the earliest tick has waited. */
import { waitingSinceOf } from '@nest-cluster/protocol';
import type { DueQuery, ScheduleCounts } from '../../../../ports/schedule-index.js';
import type { HandlerCounts } from '../schedule-counts.js';
import type { IndexRequests } from './index-requests.js';
import { NEVER, readableOf } from './rows.js';

/** A count may stop here, because other statements wait behind it. */
const COUNTED_MAX = 250_000;
/** The time until the next count, for each handler and each schedule that was counted, in milliseconds. */
const REST_MS = { handler: 50, row: 0.1 };
/** Most rows that are read of one handler. */
const READ_MAX = 100;

interface Seen {
  readonly id: string;
  readonly revision: number;
  /** A row says only when it was due, which may be before it was made. */
  readonly since: number;
}

export class IndexBacklog {
  /** By handler. */
  private seen = new Map<string, readonly Seen[]>();
  private readonly counted = new Map<string, number>();
  /** Monotonic time from which known backlogs are counted again. */
  private countAt = 0;

  describe(handler: string): Pick<HandlerCounts, 'due' | 'dueAt'> {
    const times = this.seen.get(handler)?.map(({ since }) => since) ?? [];
    return { due: this.counted.get(handler) ?? 0, dueAt: Math.min(...times) };
  }

  async measure(requests: IndexRequests, all: readonly ScheduleCounts[], now: number): Promise<void> {
    const shared = { until: now, includesHeld: true };
    const late = all
      .filter(({ firstDueAt = NEVER }) => firstDueAt <= now)
      .map(({ handler }): DueQuery => ({ handler, state: 'waiting', limit: 1, ...shared }));
    // A tick also waits behind the run of its own schedule.
    const busy = all
      .filter(({ running }) => running > 0)
      .map(({ handler }): DueQuery => ({ handler, state: 'running', limit: READ_MAX, ...shared }));
    await this.readWaits(requests, [...late, ...busy]);
    await this.count(requests, late);
  }

  private async readWaits(requests: IndexRequests, asked: readonly DueQuery[]): Promise<void> {
    const before = this.seen;
    const queries = asked.map((query) => ({
      ...query,
      known: new Map(before.get(query.handler)?.map(({ id, revision }) => [id, revision])),
    }));
    const answers = asked.length > 0 ? await requests.ask((index, signal) => index.due(queries, signal)) : [];
    this.seen = new Map();
    for (const [at, { handler }] of queries.entries()) {
      const rows = (answers[at] ?? []).map((row): Seen => {
        const { id, revision } = row;
        const known = before.get(handler)?.find((each) => each.id === id && each.revision === revision);
        if (known) return known;
        // One that cannot be read counts as failing.
        const { record } = readableOf(row);
        return { id, revision, since: record ? waitingSinceOf(record) : Infinity };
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
          (await index.due([{ ...query, limit: READ_MAX }], signal)).map(({ length }) => length),
      );
      counted.set(query.handler, count);
      restMs += REST_MS.handler + Math.min(count, COUNTED_MAX) * REST_MS.row;
    }
    this.countAt = Math.max(this.countAt, mono + restMs);
  }
}
