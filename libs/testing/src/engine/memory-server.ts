/** What a `MemoryEngine` stores. Each method is one atomic step. */
import type {
  RunRow,
  ScheduleRow,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineHead,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import type { Runtime } from '@nest-cluster/core/internal';
import { ScheduleHolds } from './schedule-holds.js';

/** Number of changes that are kept for nodes that were not connected. */
const HISTORY_MAX = 1_000;

interface Space {
  readonly entries: Map<string, StoreEngineEntry>;
  readonly history: StoreEngineChange[];
  revision: number;
  /** The revision before the first change in `history`. */
  trimmed: number;
  /** The last revision that it has kept of each earlier era. */
  readonly kept: Map<string | undefined, number>;
}

export interface MemoryRecord {
  readonly bytes: Uint8Array;
  readonly version: number;
  /** Monotonic time of its end. */
  readonly until: number;
}

export interface ServerData {
  /** By cluster, and by id. */
  readonly schedules: Map<string, Map<string, ScheduleRow>>;
  readonly runs: Map<string, Map<string, RunRow>>;
  /** By cluster and key. */
  readonly records: Map<string, Map<string, MemoryRecord>>;
  readonly spaces: Map<string, Space>;
  readonly leases: Map<string, string>;
  readonly sessions: Map<
    string,
    { readonly cluster: string; readonly entry: string; readonly until: number }
  >;
}

/** Listeners by the name of what they listen to. */
export class Topics<Event> {
  private readonly listeners = new Map<string, Set<(event: Event) => void>>();

  /** Returns a function that removes the listener. */
  subscribe(name: string, listener: (event: Event) => void): () => void {
    const listeners = this.listeners.getOrInsert(name, new Set()).add(listener);
    return () => {
      if (listeners.delete(listener) && listeners.size === 0) this.listeners.delete(name);
    };
  }

  has(name: string): boolean {
    return this.listeners.has(name);
  }

  publish(name: string, event: Event): void {
    for (const listener of this.listeners.get(name) ?? []) listener(event);
  }
}

export function emptyData(): ServerData {
  return {
    records: new Map(),
    schedules: new Map(),
    runs: new Map(),
    spaces: new Map(),
    leases: new Map(),
    sessions: new Map(),
  };
}

export class MemoryServer {
  data = emptyData();
  startedAt = -Infinity;
  /** It outlasts a loss of data, so that no version is used twice. */
  lastRecordVersion = 0;
  readonly changes = new Topics<StoreEngineChange>();
  readonly leaseChanges = new Topics<string>();
  readonly packets = new Topics<string>();
  private readonly holds = new Map<string, ScheduleHolds>();
  private starts = 0;

  constructor(
    readonly runtime: Pick<Runtime, 'mono' | 'after'>,
    private readonly revisionClock: () => number = () => 0,
  ) {}

  get era(): string {
    return `server ${this.starts}`;
  }

  get clockRevision(): number {
    return Math.floor(this.revisionClock() * 1_000);
  }

  startWith(data: ServerData): void {
    if (data === this.data) this.noteKept(data);
    this.data = data;
    this.starts++;
    this.startedAt = this.runtime.mono();
  }

  copyData(): ServerData {
    const spaces = new Map<string, Space>();
    for (const [name, { entries, history, kept, ...revisions }] of this.data.spaces)
      spaces.set(name, {
        entries: new Map(entries),
        history: [...history],
        kept: new Map(kept),
        ...revisions,
      });
    const schedules = new Map(Array.from(this.data.schedules, ([cluster, rows]) => [cluster, new Map(rows)]));
    const records = new Map(Array.from(this.data.records, ([cluster, all]) => [cluster, new Map(all)]));
    return this.noteKept({
      records,
      schedules,
      runs: new Map(Array.from(this.data.runs, ([cluster, rows]) => [cluster, new Map(rows)])),
      spaces,
      leases: new Map(this.data.leases),
      sessions: new Map(this.data.sessions),
    });
  }

  records(cluster: string): Map<string, MemoryRecord> {
    return this.data.records.getOrInsert(cluster, new Map());
  }

  /** True if no change up to this one was lost. */
  hasKept(name: string, { era, revision }: StoreEngineHead): boolean {
    return era === this.era || revision <= (this.space(name).kept.get(era) ?? 0);
  }

  private noteKept(data: ServerData): ServerData {
    for (const { kept, revision } of data.spaces.values()) kept.set(this.era, revision);
    return data;
  }

  space(name: string): Space {
    return this.data.spaces.getOrInsertComputed(name, () => ({
      entries: new Map(),
      history: [],
      revision: this.clockRevision,
      trimmed: 0,
      kept: new Map(),
    }));
  }

  holdsOf(cluster: string): ScheduleHolds {
    return this.holds.getOrInsertComputed(cluster, () => new ScheduleHolds(() => this.schedulesOf(cluster)));
  }

  runsOf(cluster: string): Map<string, RunRow> {
    return this.data.runs.getOrInsert(cluster, new Map());
  }

  schedulesOf(cluster: string): Map<string, ScheduleRow> {
    return this.data.schedules.getOrInsert(cluster, new Map());
  }

  /** Undefined if some of them are no longer known. */
  changesAfter(name: string, after: number): readonly StoreEngineChange[] | undefined {
    const { history, revision, trimmed } = this.space(name);
    if (after > revision || after < trimmed) return undefined;
    return history.slice(history.findLastIndex((change) => change.revision <= after) + 1);
  }

  writeEntry(
    name: string,
    { key, bytes, expected, known = Infinity, era = this.era }: StoreEngineWrite,
  ): StoreEngineResult {
    const space = this.space(name);
    const current = space.entries.get(key)?.revision;
    if ((current ?? 'absent') !== expected || era !== this.era)
      return { type: 'conflict', revision: current };
    if (current === undefined && bytes !== null && known < space.revision) {
      const wasDeleted = this.changesAfter(name, known)?.some((change) => change.key === key) ?? true;
      if (wasDeleted) return { type: 'conflict', revision: undefined, latest: space.revision };
    }
    const revision = Math.max(space.revision, this.clockRevision) + 1;
    space.revision = revision;
    if (bytes === null) space.entries.delete(key);
    else space.entries.set(key, { key, bytes, revision });
    if (space.history.push({ key, bytes, revision }) > HISTORY_MAX)
      space.trimmed = space.history.shift()?.revision ?? 0;
    this.changes.publish(name, { key, bytes, revision });
    return { type: 'written', revision, era: this.era };
  }

  putSession(cluster: string, id: string, entry: string, ttlMs: number): void {
    this.data.sessions.set(JSON.stringify([cluster, id]), {
      cluster,
      entry,
      until: this.runtime.mono() + ttlMs,
    });
  }

  /** The remaining time of each entry. */
  listSessions(cluster: string): Map<string, number> {
    const now = this.runtime.mono();
    const { sessions } = this.data;
    for (const [id, { until }] of sessions) if (until <= now) sessions.delete(id);
    const own = [...sessions.values()].filter((each) => each.cluster === cluster);
    return new Map(own.map(({ entry, until }) => [entry, until - now]));
  }
}
