/**
 * The part of the index that this node holds in memory (Q9). The runner of a handler holds the schedules that are due soon, and the failed
 * ones that it must delete soon. Each node that has ever been the runner also holds the claimed ones: it must notice a cancellation, an
 * owner that is down, and a claim of its own whose answer was lost.
 */
import type { Cancel } from '../../../../ports/runtime.js';
import {
  UNMOVED_REVISION,
  type DueQuery,
  type IndexedSchedule,
  type ScheduleState,
  type ScheduleWrite,
} from '../../../../ports/schedule-index.js';
import type { RecordListener } from '../record-store.js';
import { handlerKeyOf, type StoredRecord } from '../records.js';
import type { IndexRequests, WriteOutcome } from './index-requests.js';
import { NEVER, storedOf } from './rows.js';

/** Twice the interval of reads, in milliseconds. */
export const HORIZON_MS = 2_000;
/** A handler holds so many schedules in each state, and two for each of its places. */
const SPARE = 500;
/** After a read, a message causes the next one only after this time, and after a further share for each row. In milliseconds. */
const REST_MS = { read: 20, row: 0.5 };
const STATES = ['waiting', 'running', 'givenUp'] as const;

/** What a handler needs now. */
export interface Demand {
  readonly isRunner: boolean;
  readonly isPaused: boolean;
  readonly concurrency: number;
  readonly keepFailedMs: number | undefined;
}

/** The schedules of a handler in one state. */
interface Lane {
  /** Their revisions, by id. */
  readonly rows: Map<string, number>;
  /** The last read; undefined if the handler needs none of them. */
  query: DueQuery | undefined;
  /** Since when the index has had more of them than fit. */
  fullSince: number | undefined;
}

interface Handler {
  readonly demand: () => Demand;
  readonly lanes: Readonly<Record<ScheduleState, Lane>>;
}

export class ScheduleWindow {
  /** Set while schedules enter that have waited outside since this time. */
  backlogSince: number | undefined;
  private readonly handlers = new Map<string, Handler>();
  /** A read waits for its turn. */
  private next: Promise<void> | undefined;
  private restsUntil = 0;
  private timer: Cancel | undefined;

  constructor(
    private readonly requests: IndexRequests,
    private readonly now: () => number,
    private readonly changed: RecordListener,
  ) {
    requests.observe = (write, outcome) => this.takeOutcome(write, outcome);
  }

  follow(handler: string, demand: () => Demand): void {
    const emptyLane = (): Lane => ({ rows: new Map(), query: undefined, fullSince: undefined });
    if (!this.handlers.has(handler))
      this.handlers.set(handler, {
        demand,
        lanes: { waiting: emptyLane(), running: emptyLane(), givenUp: emptyLane() },
      });
  }

  isRunner(handler: string): boolean {
    return this.handlers.get(handler)?.demand().isRunner === true;
  }

  revisionOf(id: string): number | undefined {
    const handler = this.handlers.get(id.slice(0, id.indexOf('/')));
    return handler?.lanes[stateIn(handler, id) ?? 'waiting'].rows.get(id);
  }

  /** Reads for all handlers with one request. */
  refresh(): Promise<void> {
    if (this.handlers.size === 0) return Promise.resolve();
    return (this.next ??= this.requests.inTurn(() => {
      this.next = undefined;
      return this.read();
    }));
  }

  /** Another node has changed a schedule of this handler that may belong here. */
  wake(handler: string): void {
    if (!this.handlers.has(handler)) return;
    const { runtime } = this.requests.settings;
    this.timer ??= runtime.background(Math.max(0, this.restsUntil - runtime.mono()), () => {
      this.timer = undefined;
      this.refreshQuietly();
    });
  }

  stop(): void {
    this.timer?.();
    this.timer = undefined;
  }

  /** The regular read reports a failure. */
  private refreshQuietly(): void {
    if (this.next === undefined) this.refresh().catch(() => undefined);
  }

  private async read(): Promise<void> {
    const now = this.now();
    const asked = [...this.handlers].flatMap(([name, handler]) => {
      const demand = handler.demand();
      return STATES.flatMap((state) => queryOf(name, state, demand, now) ?? []);
    });
    const answers = await this.requests.ask((index, signal) => index.due(asked, signal));
    for (const [name, handler] of this.handlers) {
      const own = asked.flatMap((query, at) =>
        query.handler === name ? { query, rows: answers[at] ?? [] } : [],
      );
      this.replace(handler, own, now);
    }
    const rows = answers.reduce((sum, { length }) => sum + length, 0);
    this.restsUntil = this.requests.settings.runtime.mono() + REST_MS.read + rows * REST_MS.row;
  }

  private replace(
    handler: Handler,
    answers: readonly { readonly query: DueQuery; readonly rows: readonly IndexedSchedule[] }[],
    now: number,
  ): void {
    const found = new Set(answers.flatMap(({ rows }) => rows.map(({ id }) => id)));
    for (const state of STATES) {
      const lane = handler.lanes[state];
      const { query, rows = [] } = answers.find((answer) => answer.query.state === state) ?? {};
      for (const id of lane.rows.keys()) if (!found.has(id)) this.remove(handler, id);
      this.backlogSince = lane.fullSince;
      for (const row of rows) this.put(handler, state, row);
      this.backlogSince = undefined;
      lane.query = query;
      lane.fullSince = rows.length === query?.limit ? (lane.fullSince ?? now) : undefined;
    }
  }

  private takeOutcome({ id, row }: ScheduleWrite, outcome: WriteOutcome): void {
    const handler = this.handlers.get(id.slice(0, id.indexOf('/')));
    if (handler === undefined) return;
    const state = stateIn(handler, id);
    if (outcome.type === 'conflict') {
      const { current } = outcome;
      if (state && current && current.revision !== UNMOVED_REVISION) this.put(handler, state, current);
      else this.remove(handler, id);
    } else if (outcome.type === 'held') {
      if (state !== 'running') this.remove(handler, id);
    } else if (row && (row.state === 'running' || this.admits(handler.lanes[row.state], row.dueAt)))
      this.put(handler, row.state, { id, revision: row.revision, bytes: row.bytes }, outcome.stored);
    else this.remove(handler, id);
    for (const { rows, query, fullSince } of [handler.lanes.waiting, handler.lanes.givenUp])
      if (query && fullSince !== undefined && rows.size <= query.limit - SPARE) this.refreshQuietly();
  }

  /** While the index has more, a schedule must not overtake those. */
  private admits(lane: Lane, dueAt: number): boolean {
    if (lane.query === undefined || dueAt > lane.query.until) return false;
    if (lane.rows.size >= lane.query.limit) lane.fullSince ??= this.now();
    return lane.fullSince === undefined;
  }

  private put(handler: Handler, state: ScheduleState, row: IndexedSchedule, stored?: StoredRecord): void {
    const { id, revision } = row;
    const former = handler.lanes[stateIn(handler, id) ?? state].rows;
    const isKnown = former.get(id) === revision;
    former.delete(id);
    handler.lanes[state].rows.set(id, revision);
    if (!isKnown) this.changed(handlerKeyOf(id), stored ?? storedOf(row));
  }

  private remove(handler: Handler, id: string): void {
    const state = stateIn(handler, id);
    if (state && handler.lanes[state].rows.delete(id)) this.changed(handlerKeyOf(id), undefined);
  }
}

function stateIn({ lanes }: Handler, id: string): ScheduleState | undefined {
  return STATES.find((state) => lanes[state].rows.has(id));
}

function queryOf(handler: string, state: ScheduleState, demand: Demand, now: number): DueQuery | undefined {
  const { isRunner, isPaused, concurrency, keepFailedMs = Infinity } = demand;
  const limit = SPARE + 2 * concurrency;
  if (state === 'running') return { handler, state, limit, until: NEVER };
  const soon = now + HORIZON_MS;
  // Manual runs have the due time 0.
  const until = state === 'waiting' ? (isPaused ? 0 : soon) : soon - keepFailedMs;
  return isRunner && until >= 0 ? { handler, state, limit, until } : undefined;
}
