/**
 * The web sessions that only the engine holds (Z9). A session stays where it was created: in the store while a node runs that cannot read
 * records, and otherwise here. An entry of the store counts before a record with its key.
 */
import { Inject, Injectable } from '@nestjs/common';
import { invariant } from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import type { EngineRecords } from '../../backend/engine-records.js';
import { inBatches } from '../../support/in-slices.js';
import { Once } from '../../support/once.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { ConditionalStore, CurrentEntry, StoreRevision } from '../../backend/store-provider.js';
import { codeOf } from '../../support/unknown-value.js';
import { Decisions } from '../../coordination/decisions.js';
import { LocalNode } from '../../node/local-node.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { RESOLVED_OPTIONS, STORE_RUNTIME } from '../../node/tokens.js';
import { ClusterWarnings } from '../../node/warnings/warnings.js';
import { conditionFailed } from '../conditional-store.js';
import type { Refusals } from '../../backend/refusals.js';
import { StoreBudget } from '../store-budget.js';
import { UNCHANGED, Updates } from '../updates.js';
import { RecordRoom } from './record-room.js';
import { entryOf, RecordTable, sizeOf, type StoredRecord } from './record-table.js';
import type { EngineRequests } from '../../backend/mirrored-store.js';

/** Interval in which a node asks again for a missing permission, or deletes expired records, in milliseconds. */
const REVIEW_MS = 60_000;
const LISTED_AT_ONCE = 128;

interface Opened {
  readonly engine: EngineRecords;
  readonly requests: EngineRequests;
  readonly table: RecordTable;
}

@Injectable()
export class SessionRecords {
  /** The bound of all records. `ClusterSessions` may set another one. */
  bytesMax = 1_024 ** 3;
  private noteOpen!: () => void;
  /** Never resolves on a mesh, or on an engine without records. */
  readonly whenOpen = new Promise<void>((resolve) => (this.noteOpen = resolve));
  private readonly logger = new TextLogger('ClusterSessions');
  private readonly room: RecordRoom;
  private readonly updates: Updates;
  private opened: Opened | undefined;
  /** Unknown until there is a `ClusterSessions` or a backup, so that an application without sessions needs no permission. */
  private permission: 'unknown' | 'granted' | { readonly missing: string } = 'unknown';
  private checking: Promise<void> | undefined;
  private readonly warning = new Once();
  private cancelReview: Cancel | undefined;

  constructor(
    @Inject(StoreBudget) private readonly budget: StoreBudget,
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(ClusterWarnings) warnings: ClusterWarnings,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(STORE_RUNTIME) private readonly runtime: Runtime,
  ) {
    const sources = {
      measure: () => this.access.table.measureBytes(),
      countNodes: () => budget.limits.nodeCount,
      bytesMax: () => this.bytesMax,
    };
    this.room = new RecordRoom(sources, warnings, runtime);
    const conditions: Pick<ConditionalStore, 'current' | 'write'> = {
      current: async <Value>(key: string) =>
        entryOf(await this.access.table.readRecord(key)) as CurrentEntry<Value>,
      write: (key, value, ttlMs, expected = 'absent') =>
        this.writeIf(key, this.encode(value), ttlMs, expected),
    };
    this.updates = new Updates(
      () => conditions,
      { admit: (_key, value) => this.encode(value), limits: budget.limits },
      runtime,
      (key) => entryOf(this.access.table.peekRecord(key)),
    );
    node.register('session records', { closed: () => this.close() });
  }

  /** True if new sessions become records, because this node sees all live nodes and each of them reads records. */
  get takesNew(): boolean {
    return (
      this.permission === 'granted' &&
      this.node.running?.data.isMember === true &&
      // A node is red until it has joined, and does not know the others before that.
      this.node.running.plane.view().state !== 'red' &&
      this.budget.limits.allReadRecords
    );
  }

  private get access(): Opened {
    invariant(this.opened !== undefined, 'records are used only after isUsable()');
    return this.opened;
  }

  open(engine: EngineRecords, requests: EngineRequests, refusals: Refusals): void {
    this.opened = { engine, requests, table: new RecordTable(engine, requests, refusals, this.runtime) };
    this.budget.limits.announceRecords(true);
    this.noteOpen();
  }

  /** The other methods need true. It rejects if the engine does not answer, because a record may exist. */
  async isUsable(): Promise<boolean> {
    if (this.opened !== undefined && this.permission === 'unknown')
      await (this.checking ??= this.checkPermission());
    return this.permission === 'granted';
  }

  /** Says once why sessions stay in the store, if a permission is missing. */
  reportMissingPermission(): void {
    if (typeof this.permission === 'string' || !this.warning.isFirst()) return;
    this.logger.warn(
      `each node holds a copy of all new web sessions, and this one cannot read, export or clear those in the engine, because a permission is missing; give it to this node: ${this.permission.missing}`,
    );
  }

  read(key: string): Promise<{ readonly value: unknown }> {
    return this.runCall(async () => entryOf(await this.access.table.readRecord(key)));
  }

  /** Milliseconds until the record expires, as this node saw it last. */
  peekTtl(key: string): number | undefined {
    const record = this.opened?.table.peekRecord(key);
    return record && record.expiresAt - this.runtime.wall();
  }

  /** Like `ClusterStore.changeEntry`. */
  changeEntry<Value>(
    key: string,
    change: (value: unknown) => Value | undefined,
    ttlOf: (value: Value) => number,
  ): Promise<boolean> {
    return this.runCall(async () => {
      const result = await this.updates.execute<unknown>(
        key,
        (value) => change(value) ?? UNCHANGED,
        { ttlMs: 0, keepsTtl: false },
        (value) => ttlOf(value as Value),
      );
      return result !== UNCHANGED;
    });
  }

  /** Writes the marker of a logout, whatever other requests write meanwhile. Only an id without a record can lack room for it. `exists`: the caller has just read the record. */
  writeMarker(key: string, marker: unknown, ttlMs: number, exists = false): Promise<void> {
    return this.runCall(async () => {
      this.checkRole();
      const { table } = this.access;
      const value = this.encode(marker);
      const isEssential = exists || (await table.readRecord(key)) !== undefined;
      try {
        if (!isEssential) await this.admit(sizeOf(value), true);
        await table.writeRecord(key, value, { ttlMs, expected: 'any', isEssential });
      } catch (error) {
        if (isEssential || codeOf(error) !== 'CLUSTER_STORE_FULL') throw error;
      }
    });
  }

  /** Yields all records in small groups, so that their number does not decide the memory of this node. */
  async *listRecords(): AsyncGenerator<readonly (readonly [key: string, record: StoredRecord])[]> {
    if (!(await this.isUsable())) return this.reportMissingPermission();
    const { table } = this.access;
    for await (const keys of table.listKeys())
      for (let start = 0; start < keys.length; start += LISTED_AT_ONCE) {
        const some = keys.slice(start, start + LISTED_AT_ONCE);
        const records = await Promise.all(some.map((key) => table.fetchRecord(key)));
        yield some.flatMap((key, at) => (records[at] ? [[key, records[at]] as const] : []));
      }
  }

  async clear(): Promise<void> {
    if (!(await this.isUsable())) return this.reportMissingPermission();
    const { table } = this.access;
    const [nothing, deletion] = [
      this.encode(null),
      { ttlMs: 0, expected: 'any', isEssential: true } as const,
    ];
    for await (const keys of table.listKeys())
      await inBatches(keys, LISTED_AT_ONCE, this.runtime, (key) => table.writeRecord(key, nothing, deletion));
    this.room.outdate();
  }

  private async writeIf(
    key: string,
    value: StoreValue,
    ttlMs: number,
    expected: StoreRevision,
  ): Promise<number> {
    this.checkRole();
    const { table } = this.access;
    const before = table.peekRecord(key);
    const growth = sizeOf(value) - (before?.version === expected ? sizeOf(before.value) : 0);
    try {
      if (growth > 0) await this.admit(growth, expected === 'absent');
    } catch (error) {
      // A record that this node has not seen yet is no new one.
      if (expected !== 'absent' || (await table.readRecord(key)) === undefined) throw error;
      throw conditionFailed(key, undefined);
    }
    const version = await table.writeRecord(key, value, { ttlMs, expected, isEssential: growth <= 0 });
    if (version === undefined) throw conditionFailed(key, undefined);
    return version;
  }

  private async admit(growth: number, isNew: boolean): Promise<void> {
    await this.room.admit(growth, isNew);
    this.budget.recordBytes = this.room.bytes - growth;
    try {
      if (isNew) this.budget.admitSession(growth);
    } catch (error) {
      this.room.bytes -= growth;
      throw error;
    }
  }

  private encode(value: unknown): StoreValue {
    return StoreValue.of(value, this.options.store.maxValueBytes);
  }

  private checkRole(): void {
    if (this.options.role === 'observer') this.decisions.check(true, true);
  }

  private runCall<Result>(call: () => Promise<Result>): Promise<Result> {
    const { decisions } = this;
    return decisions.turn.run(async () => decisions.budget.admit('session', 0, () => decisions.track(call)));
  }

  private async checkPermission(): Promise<void> {
    const { engine, requests } = this.access;
    try {
      const missing = await requests.read((signal) => engine.check(signal));
      const wasAnnounced = typeof this.permission === 'string';
      this.permission = missing === undefined ? 'granted' : { missing };
      if (wasAnnounced !== (missing === undefined)) this.budget.limits.announceRecords(missing === undefined);
      if (missing === undefined && this.warning.hasCome())
        this.logger.log('only the engine holds new web sessions now');
      this.cancelReview ??= this.planReview(missing === undefined ? 0 : REVIEW_MS);
    } finally {
      this.checking = undefined;
    }
  }

  /** A failure needs no report, because the next review repeats the request, and sessions fail with the same error. */
  private planReview(delayMs: number): Cancel {
    const { engine, requests } = this.access;
    const review = async (): Promise<void> => {
      if (this.permission !== 'granted') return this.checkPermission();
      while (engine.sweep && (await requests.read(async (signal) => engine.sweep?.(signal))));
      this.room.outdate();
    };
    return this.runtime.background(delayMs, () => {
      this.cancelReview = this.planReview(REVIEW_MS);
      review().catch(() => undefined);
    });
  }

  private close(): void {
    this.cancelReview?.();
    this.opened?.requests.close();
  }
}
