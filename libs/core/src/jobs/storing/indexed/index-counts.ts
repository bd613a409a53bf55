/** The numbers of the indexed schedules. One node, usually the leader, counts them and deletes what is over its limit (Q6). All nodes see its numbers. */
import type {
  EphemeralEntries,
  EphemeralSpace,
  SeenEntry,
} from '../../../channels/ephemeral/ephemeral-entries.js';
import { answerWithin } from '../../../support/abort.js';
import type { DueQuery, ScheduleCounts } from '../../../backend/schedule-index.js';
import { TextLogger } from '../../../telemetry/text-logger.js';
import type { HandlerCounts } from '../schedule-counts.js';
import { IndexBacklog } from './index-backlog.js';
import { BATCH_MAX, type IndexRequests } from './index-requests.js';
import { NEVER } from './rows.js';
import { WITNESSES } from './write-witness.js';

/** The regular count stops here, because PostgreSQL reads each row that it counts. */
const QUICK_MAX = 1_000;
/** The time between two regular counts: `row` for each schedule that was counted, and at most `max`. In milliseconds. */
const QUICK_MS = { row: 0.1, max: 10_000 };
/** The time between two full counts: at least `min`, and `row` for each schedule. `max` is the deadline of one. In milliseconds. */
const FULL_MS = { min: 10_000, row: 0.1, max: 600_000 };
/** A node that has not written its witness for this time has ended, in milliseconds. */
const WITNESS_MS = 86_400_000;
/** After a long outage, running nodes get this time to write their witnesses. They would take a deleted one for a loss. */
const RENEWAL_MS = 30_000;
/** The entry which says that a node has shared all its numbers. */
const COMPLETE = '';

export class IndexCounts {
  private readonly space: EphemeralSpace;
  /** The counts that nodes have shared, by incarnation and by handler. */
  private readonly shared = new Map<string, Map<string, HandlerCounts | undefined>>();
  private shown: ReadonlyMap<string, HandlerCounts | undefined> = new Map();
  /** What this node shares, as text. */
  private readonly own = new Map<string, string>();
  private full: readonly ScheduleCounts[] = [];
  private fullAt = 0;
  private quickAt = 0;
  /** The monotonic time of the last count, if that has found no row. */
  private emptyAt = -Infinity;
  private readonly backlog: IndexBacklog;
  private expiredSince = Infinity;

  constructor(
    entries: EphemeralEntries,
    private readonly counter: () => string | undefined,
    parksRows: (handler: string) => boolean,
    private readonly hasHandlers: () => boolean = () => true,
  ) {
    this.backlog = new IndexBacklog(parksRows);
    this.space = entries.space('counts', {
      written: (entry) => this.learn(entry),
      deleted: ({ node, key }) => {
        const counts = this.shared.get(node.incarnation);
        if (counts?.delete(key) && counts.size === 0) this.shared.delete(node.incarnation);
      },
    });
  }

  /** Returns the counts by handler. The numbers of a node stay until the next one has shared its own. */
  read(): ReadonlyMap<string, HandlerCounts | undefined> {
    const counts = this.shared.get(this.counter() ?? '');
    if (counts?.has(COMPLETE)) this.shown = new Map([...counts].filter(([handler]) => handler !== COMPLETE));
    return this.shown;
  }

  async count(requests: IndexRequests, now: () => number, ending: AbortSignal): Promise<void> {
    const { runtime, engine } = requests.settings;
    if (runtime.mono() < this.quickAt) return;
    // An application without schedules should not pay for them.
    if (runtime.mono() < this.emptyAt + QUICK_MS.max && this.own.size > 0 && !this.hasHandlers()) return;
    let all = await requests.ask((index, signal) => index.counts(QUICK_MAX, signal));
    const rows = all.reduce((sum, { schedules }) => sum + Math.min(schedules, QUICK_MAX), 0);
    this.quickAt = runtime.mono() + Math.min(rows * QUICK_MS.row, QUICK_MS.max);
    this.emptyAt = rows === 0 ? runtime.mono() : -Infinity;
    const isCut = ({ handler, schedules }: ScheduleCounts): boolean =>
      schedules === QUICK_MAX && handler !== WITNESSES;
    if (all.some(isCut) && runtime.mono() >= this.fullAt) {
      this.fullAt = runtime.mono() + FULL_MS.min;
      all = await answerWithin(
        FULL_MS.max,
        engine,
        (signal) => requests.index.counts(Infinity, signal),
        [ending],
        runtime,
      );
      this.full = all;
      this.fullAt += FULL_MS.row * all.reduce((sum, { schedules }) => sum + schedules, 0);
    }
    const handlers = all.filter(({ handler }) => handler !== WITNESSES);
    await this.backlog.measure(requests, handlers, now());
    const numbers = handlers.map((counts) => {
      const { handler, running } = counts;
      const full = this.full.find((each) => each.handler === handler);
      const [schedules, failing] = (['schedules', 'failing'] as const).map((name) =>
        counts[name] === QUICK_MAX ? Math.max(QUICK_MAX, full?.[name] ?? 0) : counts[name],
      );
      const uncut = counts.failing === QUICK_MAX ? (full ?? counts) : counts;
      const stillFailing = Math.max(0, uncut.failing - uncut.givenUp);
      const { due, dueAt } = this.backlog.describe(handler);
      // The numbers have different ages, and only a total that was not cut is current.
      const most = isCut(counts) ? Infinity : counts.schedules - running;
      return [
        handler,
        [schedules, running, failing, dueAt < Infinity ? dueAt : null, Math.min(due, most), stillFailing],
      ] as const;
    });
    this.share(new Map<string, unknown>([...numbers, [COMPLETE, true]]));
    for (const counts of all)
      await (counts.handler === WITNESSES ? this.trimWitnesses(requests, counts) : trim(requests, counts));
  }

  private async trimWitnesses(
    requests: IndexRequests,
    { firstDueAt = NEVER }: ScheduleCounts,
  ): Promise<void> {
    const now = requests.settings.runtime.wall();
    const since = firstDueAt <= now - WITNESS_MS ? Math.min(this.expiredSince, now) : Infinity;
    this.expiredSince = since;
    if (now < since + RENEWAL_MS) return;
    this.expiredSince = Infinity;
    await deleteFirst(requests, {
      handler: WITNESSES,
      state: 'waiting',
      until: since - WITNESS_MS,
      limit: BATCH_MAX,
    });
  }

  /** Removes the counts that this node has shared, because another node counts now. */
  withdraw(): void {
    this.share(new Map());
  }

  private share(values: ReadonlyMap<string, unknown>): void {
    for (const key of this.own.keys()) if (!values.has(key) && this.own.delete(key)) this.space.delete(key);
    for (const [key, value] of values) {
      const text = JSON.stringify(value);
      if (this.own.get(key) !== text) this.space.write(key, value);
      this.own.set(key, text);
    }
  }

  private learn({ node, key, value }: SeenEntry): void {
    const content = value.peek();
    const [schedules = 0, running = 0, failing = 0, dueAt = Infinity, due = 0, stillFailing = 0] =
      Array.isArray(content)
        ? content.map((each: unknown) => (typeof each === 'number' ? each : undefined))
        : [];
    const counts = this.shared.get(node.incarnation) ?? new Map<string, HandlerCounts>();
    this.shared.set(
      node.incarnation,
      counts.set(key, { schedules, running, failing, dueAt, due, stillFailing }),
    );
  }
}

async function trim(requests: IndexRequests, { handler, givenUp }: ScheduleCounts): Promise<void> {
  const { givenUpMax = Infinity } = requests.index;
  let deleted = 0;
  const size = requests.large.limitRows(handler, BATCH_MAX);
  for (let left = givenUp - givenUpMax; left > 0; left -= size)
    deleted += await deleteFirst(requests, {
      handler,
      state: 'givenUp',
      until: NEVER,
      limit: Math.min(left, size),
    });
  if (deleted > 0)
    new TextLogger('ClusterCrons').warn(
      `the ${deleted} oldest failed schedules of ${handler} were deleted, because a handler keeps at most ${givenUpMax} in ${requests.settings.engine}; set keepFailedMs to delete them earlier`,
    );
}

async function deleteFirst(requests: IndexRequests, query: DueQuery): Promise<number> {
  const [rows = []] = await requests.enqueue(() => requests.askDue([query]));
  const outcomes = await Promise.all(
    rows.map(({ id, revision }) => requests.write({ id, expected: revision, row: null })),
  );
  return outcomes.filter(({ type }) => type === 'done').length;
}
