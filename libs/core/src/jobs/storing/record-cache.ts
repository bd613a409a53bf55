/** The records of all jobs and schedules: this node's decoded copy, and conditional changes. */
import { Inject, Injectable } from '@nestjs/common';
import {
  ClusterError,
  SCHEDULES_MAX,
  isClaimed,
  type CronRecord,
  type EndedRun,
  type JobOutcome,
  type JobRegister,
} from '@nest-cluster/protocol';
import { Once } from '../../support/once.js';
import { repeatRounds } from '../../support/regular-task.js';
import { inBackground, type Runtime } from '../../support/runtime.js';
import { asError, messageOf } from '../../support/unknown-value.js';
import { Decisions } from '../../coordination/decisions.js';
import type { Cluster } from '../../membership/cluster.js';
import { SharedLimits } from '../../node/warnings/shared-limits.js';
import { LocalNode } from '../../node/local-node.js';
import type { RunningNode } from '../../node/node-part.js';
import type { ResolvedOptions } from '../../options/resolve-options.js';
import { StoreAccess } from '../../store/store-access.js';
import { TextLogger } from '../../telemetry/text-logger.js';
import { OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../../node/tokens.js';
import { IndexedSchedules } from './indexed/indexed-schedules.js';
import type { TransactionStep } from './indexed/transaction-calls.js';
import { HashedRecords, LongNameRecords } from './long-name-records.js';
import { MigratingRecords } from './migrating-records.js';
import {
  RegisterRecords,
  type RecordListener,
  type RecordStore,
  type WritePurpose,
  type Written,
} from './record-store.js';
import {
  bringsLargeData,
  decoded,
  handlerKeyOf,
  idOf,
  isScheduleKey,
  methodKeyOf,
  pauseKeyOf,
  type Change,
  type StoredRecord,
} from './keys-and-encoding.js';
import { RUN_HISTORY, type RunHistory } from './run-history.js';
import { ScheduleCounts, type HandlerCounts } from './schedule-counts.js';
import { ScheduleRoom } from './schedule-room.js';
import { SortedKeys } from './sorted-keys.js';
import type { ReservedStore } from '../../backend/mirrored-store.js';

const MORE_ROOM =
  "set schedules: 'indexed' (CLUSTER_SCHEDULES) on all nodes, with PostgreSQL or Redis as the engine";
/** Each conflict means that another write has succeeded. */
const CONFLICTS_MAX = 1_000;
/** Interval at which the leader migrates records to or from an engine, in milliseconds. It is out of step with ticks, which would conflict. */
const MIGRATION_MS = 330;

@Injectable()
export class RecordCache {
  readonly scheduleKeys = new SortedKeys();
  /** The schedules in the copy, or that this node is writing. */
  private readonly room = new ScheduleRoom(false);
  private readonly failed = new ScheduleRoom(true);
  private isTrimming = false;
  /** All calls share one wait for the copy, so that a loop of them does not hold up a lone node for minutes. */
  private copyDeadline: number | undefined;
  private readonly listeners: ((key: string) => void)[] = [];
  /** The cached records, by the key of their method and then by their own key. An error stands for a record that cannot be read. */
  private readonly known = new Map<string, Map<string, JobRegister | Error>>();
  /** The counts of the schedules, by the key of their handler. */
  private readonly counts = new Map<string, ScheduleCounts>();
  private store: RecordStore;
  private engine: ReservedStore | undefined;
  /** Set if the records migrate between the registers and an engine. */
  private shared: MigratingRecords | undefined;
  private migrating: AbortController | undefined;

  constructor(
    @Inject(Decisions) private readonly decisions: Decisions,
    @Inject(StoreAccess) private readonly access: StoreAccess,
    @Inject(IndexedSchedules) readonly index: IndexedSchedules,
    @Inject(RUN_HISTORY) private readonly history: RunHistory,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(SharedLimits) private readonly limits: SharedLimits,
    @Inject(RUNTIME) private readonly runtime: Runtime,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
  ) {
    const learn: RecordListener = (key, stored) => this.updateCache(key, stored);
    this.store = new RegisterRecords(decisions, learn);
    node.register('job records', {
      bound: ({ records, schedules }) => {
        if (records === undefined) return;
        const open = (changed: RecordListener): RecordStore => this.openEngine(records, changed);
        this.store = schedules ? index.open(records.engine, schedules, open, learn) : open(learn);
      },
      enter: () => {
        this.migrating = new AbortController();
        if (this.shared) void this.keepMigrating(this.shared, this.migrating.signal);
      },
      release: () => this.migrating?.abort(),
    });
  }

  /**
   * A node that has just started has no records, and knows only its own methods. Resolves when it has the copy or knows enough, or after
   * `store.writeTimeoutMs`. Undefined if there is nothing to wait for, as before the join.
   */
  awaitCopy(isKnown = (): boolean => false): Promise<unknown> | undefined {
    const { node, runtime } = this;
    const isOver = (): boolean => node.gate.has('records') || node.state !== 'member' || isKnown();
    if (isOver() || node.shutdown.hasBegun || !node.gate.canWait) return undefined;
    const ms = (this.copyDeadline ??= runtime.mono() + this.options.store.writeTimeoutMs) - runtime.mono();
    return ms > 0 ? node.gate.until(isOver, { ms, isHidden: true }) : undefined;
  }

  /** Whether the records are in an engine from which this node has not received its copy yet. */
  get awaitsEngine(): boolean {
    return this.engine?.isReady === false;
  }

  /**
   * Catches up with the store, so that a run reads what earlier runs have written (C8). Nodes that do not know their voters have no quorum
   * to ask.
   */
  async receiveWrites(key: string): Promise<void> {
    if (isScheduleKey(key) && this.index.hasEarlierWrites) return;
    if (this.decisions.hasGuarantee || this.engine) await this.access.catchUp();
  }

  /** Sends this node's writes to the others. Returns undefined if the next run will find them anyway. */
  passWrites(): Promise<void> | undefined {
    return this.decisions.hasGuarantee ? this.access.spreadWrites() : undefined;
  }

  subscribe(changed: (key: string) => void): void {
    this.listeners.push(changed);
  }

  /** The keys of the methods that have records. */
  methods(): Iterable<string> {
    const counted = this.index.isActive ? this.index.counts.read().keys() : [];
    return new Set([...this.known.keys(), ...Array.from(counted, handlerKeyOf)]);
  }

  keysOf(method: string): Iterable<string> {
    return this.known.get(method)?.keys() ?? [];
  }

  /** The key of a job's record. A record under a former name stays in use until it is renamed, so all versions share it (C11). */
  findKey(key: string, formerKeys: readonly string[] = []): string {
    return formerKeys.find((former) => this.known.has(former)) ?? key;
  }

  countsOf(method: string, now?: number): HandlerCounts {
    if (this.index.isActive) return this.index.counts.read().get(idOf(method)) ?? new ScheduleCounts().read();
    return (this.counts.get(method) ?? new ScheduleCounts()).read(now);
  }

  /** Whether this handler is paused. */
  isHeld(method: string): boolean {
    return this.readable(pauseKeyOf(method))?.isPaused === true;
  }

  /** The record as this node knows it. Throws if it cannot be read. */
  peek(key: string): JobRegister | undefined {
    const known = this.known.get(methodKeyOf(key))?.get(key);
    if (known instanceof Error) throw known;
    return known;
  }

  /** Like `peek`, but undefined if it cannot be read. */
  readable(key: string): CronRecord | undefined {
    const known = this.known.get(methodKeyOf(key))?.get(key);
    return known instanceof Error ? undefined : known?.record;
  }

  async write(
    key: string,
    record: CronRecord | null,
    revision: number | undefined,
    purpose?: WritePurpose,
    runs: readonly EndedRun[] = [],
    store = this.store,
  ): Promise<Extract<JobOutcome, { readonly register: unknown }>> {
    const { type, register } = await this.history.writeWithRuns(key, runs, (rows) =>
      store.write(key, record, revision, purpose, rows),
    );
    if (type === 'done' && record && register)
      return { type, register: { record, revision: register.revision } };
    return { type, register: decoded(register) };
  }

  /**
   * Changes the current record. `change` returns null to delete it, and undefined to leave it. Resolves with its last result.
   * `creates`: `change` makes a record where there is none. An unknown key then needs no read, because a conflict returns the record.
   */
  change(
    key: string,
    change: Change,
    creates = false,
    inTransaction?: TransactionStep,
  ): Promise<ReturnType<Change>> {
    const { index } = this;
    if (inTransaction)
      return inTransaction([key], (store, call) =>
        this.changeIn(store, key, (record) => change(record, call.hasStoodBack), creates),
      );
    const call = (): Promise<ReturnType<Change>> =>
      this.changeIn(this.store, key, change, creates && !this.readable(key));
    return (isScheduleKey(key) ? index.awaitOrigin()?.then(call) : undefined) ?? call();
  }

  private async changeIn(
    store: RecordStore,
    key: string,
    change: Change,
    seemsNew: boolean,
  ): Promise<ReturnType<Change>> {
    let current = seemsNew ? undefined : await this.readCurrent(key, store);
    for (let conflicts = 0; conflicts < CONFLICTS_MAX; conflicts++) {
      const record = change(current?.record);
      if (record === undefined) return undefined;
      if (record !== null && bringsLargeData(record, current?.record))
        await this.index.admitLargeData(idOf(methodKeyOf(key)));
      // A failed schedule may always be run again or paused. It then takes no more memory than before.
      const isNew = record !== null && record.definition?.id !== current?.record.definition?.id;
      if (isNew && this.index.isChosen && !this.hasRoom(key, record)) await this.index.awaitSwitch();
      if (isNew) this.reserve(key, record);
      try {
        const runs = record === null && current ? this.history.describeDeletion(current.record) : [];
        const { type, register } = await this.write(key, record, current?.revision, 'call', runs, store);
        if (type === 'done') return record;
        current = register;
      } finally {
        this.room.set(key, this.readable(key));
      }
    }
    throw new ClusterError('CLUSTER_BUSY', `too many calls change ${idOf(key)} at once; nothing was written`);
  }

  /** Replaces or deletes the record in this revision, and waits for no transaction. */
  sweep(
    key: string,
    revision: number,
    old: CronRecord | undefined,
    next: CronRecord | null,
  ): Promise<Written> {
    const purpose = this.index.isActive ? 'sweep' : 'call';
    const runs = old && !next ? this.history.describeDeletion(old) : [];
    return this.history.writeWithRuns(key, runs, (rows) =>
      this.store.write(key, next, revision, purpose, rows),
    );
  }

  /** Resolves when this node can list each schedule of the handler that was acknowledged before, on any node. */
  async catchUp(method: string): Promise<void> {
    // The changes of a mesh's leader arrive before its answer.
    await (this.engine ? this.access.catchUp() : this.readCurrent(pauseKeyOf(method)));
  }

  /** Gives the record of a job another key. It stays where it is if it has a run, or if it changes meanwhile. */
  async rename(from: string, to: string): Promise<void> {
    // Read first: if another node completes the rename meanwhile, the write fails.
    const target = await this.readCurrent(to);
    const source = await this.readCurrent(from);
    if (source === undefined || isClaimed(source.record.run)) return;
    const token = Math.max(source.record.token ?? 0, target?.record.token ?? 0);
    const { type } = await this.write(to, { ...source.record, token }, target?.revision);
    if (type === 'done') await this.write(from, null, source.revision);
  }

  /** A function that adds up records without writing them, and throws when the schedules would exceed their limits. */
  roomChecker(): (key: string, record: CronRecord) => void {
    const room = new ScheduleRoom(false);
    for (const records of this.known.values())
      for (const key of records.keys()) room.set(key, this.readable(key));
    return (key, record) => {
      if (!this.index.isActive) room.set(key, record);
      if (room.isOverfull && !this.index.isActive)
        throw new ClusterError(
          'CLUSTER_BUSY',
          `the schedules would exceed ${SCHEDULES_MAX} or 8 MiB; ${MORE_ROOM}, or cancel some`,
        );
    };
  }

  private openEngine(
    { engine, isShared }: NonNullable<RunningNode['records']>,
    learn: RecordListener,
  ): RecordStore {
    this.engine = engine;
    if (isShared) {
      this.shared = new MigratingRecords(engine, this.decisions, learn);
      return new LongNameRecords(this.shared, this.shared.registers, this.shared.engine);
    }
    return new HashedRecords(engine, learn);
  }

  async readCurrent(key: string, store = this.store): Promise<JobRegister | undefined> {
    return decoded(await store.read(key));
  }

  private keepMigrating(store: MigratingRecords, signal: AbortSignal): Promise<void> {
    const warning = new Once();
    return repeatRounds(signal, inBackground(this.runtime), async () => {
      try {
        if (this.cluster.self.leader) await store.migrate();
        warning.reset();
      } catch (error) {
        if (!signal.aborted && warning.isFirst())
          new TextLogger('ClusterCrons').warn(
            `the records of jobs cannot move to or from the engine yet: ${messageOf(error)}`,
          );
      }
      return MIGRATION_MS;
    });
  }

  /** Deletes the oldest failed schedules while their room is overfull (Q6). The next change repeats an attempt that fails. */
  private async trimFailed(): Promise<void> {
    this.isTrimming = true;
    // The copy is still taking the change in.
    await Promise.resolve();
    while (this.failed.isOverfull && !this.index.isActive) {
      const key = this.failed.findOldest();
      const { type, register } = await this.write(key, null, this.peek(key)?.revision);
      // The copy may follow later, and has the newer record of a conflict then.
      if (register !== undefined) return;
      this.failed.set(key, undefined);
      if (type !== 'done') continue;
      new TextLogger('ClusterCrons').warn(
        `the failed schedule ${idOf(key)} was deleted, because at most ${SCHEDULES_MAX} of them with 8 MiB are kept; run or cancel them, or set keepFailedMs`,
      );
    }
  }

  private hasRoom(key: string, record: CronRecord): boolean {
    return this.index.isActive || this.room.fits(key, record);
  }

  private reserve(key: string, record: CronRecord): void {
    if (!this.hasRoom(key, record)) {
      this.limits.refused('schedules');
      throw new ClusterError(
        'CLUSTER_BUSY',
        `${idOf(key)} was not scheduled: there are ${this.room.count} schedules with ${this.room.bytes} bytes, and the limit is ${SCHEDULES_MAX} ` +
          `with 8 MiB. Cancel some, keep large data in a database, or ${MORE_ROOM}`,
      );
    }
    this.room.set(key, record);
  }

  private updateCache(key: string, stored: StoredRecord | undefined): void {
    const method = methodKeyOf(key);
    const records = this.known.get(method) ?? new Map<string, JobRegister | Error>();
    let record: CronRecord | undefined;
    try {
      const register = decoded(stored);
      record = register?.record;
      if (register) records.set(key, register);
      else records.delete(key);
    } catch (error) {
      records.set(key, asError(error));
    }
    if (records.size > 0) this.known.set(method, records);
    else this.known.delete(method);
    if (isScheduleKey(key)) {
      // The index lists and counts its own schedules.
      const isCounted = records.has(key) && !this.index.isActive;
      this.scheduleKeys.set(key, isCounted);
      const counts = this.counts.get(method) ?? new ScheduleCounts();
      if (isCounted) counts.set(key, record);
      else counts.delete(key);
      if (records.size > 0) this.counts.set(method, counts);
      else this.counts.delete(method);
    }
    this.room.set(key, record);
    this.failed.set(key, record);
    if (this.failed.isOverfull && !this.isTrimming && this.cluster.self.leader)
      void this.trimFailed()
        .catch(() => undefined)
        .finally(() => (this.isTrimming = false));
    for (const changed of this.listeners) changed(key);
    this.node.gate.review();
  }
}
