/** Connects the index of the schedules with the life of this node: when it switches, what it reads regularly, and what it reports. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterError } from '@nest-cluster/protocol';
import { EphemeralEntries } from '../../../channels/ephemeral/ephemeral-entries.js';
import { inBackground, onGrid, type Cancel, type Runtime } from '../../../support/runtime.js';
import type { ScheduleIndex, ScheduleWrite } from '../../../backend/schedule-index.js';
import { messageOf } from '../../../support/unknown-value.js';
import type { ClusterBus } from '../../../messages/cluster-bus.js';
import type { Cluster } from '../../../membership/cluster.js';
import { ClusterClock } from '../../../coordination/cluster-clock.js';
import { LocalNode } from '../../../node/local-node.js';
import { signOfProduction } from '../../../options/production.js';
import type { ResolvedOptions } from '../../../options/resolve-options.js';
import { TextLogger } from '../../../telemetry/text-logger.js';
import { OWN_BUS, OWN_CLUSTER, RESOLVED_OPTIONS, RUNTIME } from '../../../node/tokens.js';
import { ClusterWarnings } from '../../../node/warnings/warnings.js';
import type { RecordListener, RecordStore } from '../record-store.js';
import {
  DATA_BYTES_MAX,
  handlerKeyOf,
  idOf,
  isScheduleKey,
  type StoredRecord,
} from '../keys-and-encoding.js';
import { COMMIT_MS } from './arrivals.js';
import { IndexCounts } from './index-counts.js';
import { BATCH_MAX, IndexRequests } from './index-requests.js';
import { IndexRollout } from './index-rollout.js';
import { IndexSwitch, OPTION } from './index-switch.js';
import { IndexedRecords } from './indexed-records.js';
import { canPark } from './keys/bays.js';
import { LARGE_ROWS_MAX, LargeHandlers, REPLY_ROWS_MAX } from './large-handlers.js';
import { storedOf } from './rows.js';
import { HeadStarts } from './head-starts.js';
import { SwitchedRecords } from './switched-records.js';
import { noTransactions, TransactionCalls, type TransactionStep } from './transaction-calls.js';
import { WakeUps } from './wake-ups.js';
import { HORIZON_MS, type Demand } from './window/demand.js';
import { ScheduleWindow } from './window/schedule-window.js';
import type { ReservedStore } from '../../../backend/mirrored-store.js';

/** The regular tasks, each with its words in a warning and its interval in seconds. */
const TASKS = {
  switch: ['move the schedules to the index', 1],
  read: ['read the due schedules', 1],
  count: ['count the schedules', 2],
  check: ['check that no schedule was lost', 5],
} as const;
/** Duration of the warning about a loss, in milliseconds. */
const LOST_MS = 3_600_000;

type ListedSchedule = readonly [key: string, stored: StoredRecord];

interface Opened {
  readonly engine: ReservedStore;
  readonly requests: IndexRequests;
  readonly window: ScheduleWindow;
  readonly wakeUps: WakeUps;
  readonly indexed: IndexedRecords;
  readonly records: SwitchedRecords;
  readonly switching: IndexSwitch;
  readonly transactions: TransactionCalls;
}

/** What the index must know of the nodes that run its schedules. */
interface PlacementFacts {
  /** The sorted names of the nodes that run this method now. */
  listRunners(method: string): readonly string[];
  /** Whether a node has `concurrencyKey` on this method. */
  hasKeys(method: string): boolean;
  /** Whether a node has a handler of schedules. */
  hasHandlers(): boolean;
}

@Injectable()
export class IndexedSchedules {
  readonly counts: IndexCounts;
  private placement: PlacementFacts | undefined;
  private readonly rollout: IndexRollout;
  private opened: Opened | undefined;
  /** Set while this node is in the cluster. */
  private life: { readonly ending: AbortController; timer?: Cancel } | undefined;
  private readonly busy = new Set<keyof typeof TASKS>();
  private seconds = 0;
  /** Whether this node asks for the index. Undefined while that depends on whether the cluster is new (Q12). */
  private isWanted: boolean | undefined = false;

  constructor(
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
    @Inject(ClusterClock) private readonly clock: ClusterClock,
    @Inject(ClusterWarnings) private readonly warnings: ClusterWarnings,
    @Inject(LocalNode) private readonly node: LocalNode,
    @Inject(RESOLVED_OPTIONS) private readonly options: ResolvedOptions,
    @Inject(RUNTIME) private readonly runtime: Runtime,
  ) {
    this.counts = new IndexCounts(
      entries,
      () => this.findCounter(),
      (handler) => this.parksRows(handler),
      () => this.placement?.hasHandlers() ?? true,
    );
    const trySwitch = (): void =>
      void (this.opened && this.life?.timer && !this.isActive && this.advanceSwitch(this.opened));
    this.rollout = new IndexRollout(entries, cluster, trySwitch);
    node.register('indexed schedules', {
      connect: () => void (this.life = { ending: new AbortController() }),
      enter: () => this.enter(),
      viewed: () => {
        if (this.isWanted !== undefined || !(this.isWanted = node.running?.isNewCluster?.())) return;
        this.rollout.agree();
        this.startRegularTasks();
      },
      review: trySwitch,
      left: () => this.leave(),
      closed: () => {
        this.leave();
        this.opened?.requests.close();
      },
    });
  }

  /** The placement needs the records, which need this index, so it registers when Nest creates it. */
  registerPlacement(placement: PlacementFacts): void {
    this.placement = placement;
  }

  /** The schedules are in the index, or on their way there. */
  get isActive(): boolean {
    return this.opened?.records.isSwitched === true;
  }

  /** The schedules are in the index, or this node waits for that. */
  get isChosen(): boolean {
    return this.isActive || this.isWanted === true;
  }

  /** Since when the schedules that are entering the window have waited in the index. */
  get backlogSince(): number | undefined {
    return this.opened?.window.backlogSince;
  }

  /** This node's copy of the store was up to date when the last claims were written, so their runs need not catch up (C8). */
  get hasEarlierWrites(): boolean {
    const revision = this.opened?.requests.storeRevision;
    return revision !== undefined && this.opened?.engine.isAt(revision) === true;
  }

  open(
    engine: ReservedStore,
    index: ScheduleIndex,
    openEntries: (changed: RecordListener) => RecordStore,
    changed: RecordListener,
  ): RecordStore {
    const now = (): number => this.clock.now();
    const { schedules } = this.options;
    this.isWanted = schedules === undefined && index.isDefault ? undefined : schedules === 'indexed';
    const requests: IndexRequests = new IndexRequests(
      index,
      {
        engine: this.backend,
        timeoutMs: this.options.store.writeTimeoutMs,
        runtime: this.runtime,
        checkWriter: () => engine.checkWriter(),
        reportLoss: () => this.reportLoss(),
        observe: (write, outcome) => window.takeOutcome(write, outcome),
        refusals: engine.watchRefusals('write schedules'),
      },
      new LargeHandlers(engine),
    );
    const window: ScheduleWindow = new ScheduleWindow(requests, this.cluster, now, changed, {
      passOn: (handler) => wakeUps.passOn(handler),
      noteRows: (handler, rows, areReserved) => wakeUps.arrivals.noteRows(handler, rows, areReserved),
    });
    const { rollout, cluster, options, bus, runtime } = this;
    const hasLeft = (): boolean => this.life === undefined;
    const listRunners = (handler: string): readonly string[] =>
      this.placement?.listRunners(handlerKeyOf(handler)) ?? [];
    const wakeUps = new WakeUps({ window, bus, cluster, runtime, hasLeft, listRunners });
    const indexed = new IndexedRecords(requests, (write) => this.announce(window, wakeUps, write));
    const switched = (): void => {
      this.noteSwitch(window, wakeUps);
      this.node.gate.review();
    };
    const records = new SwitchedRecords({ engine, requests, indexed, openEntries, changed, switched, now });
    const parts = { engine, requests, records, rollout, cluster, options, hasLeft };
    const switching = new IndexSwitch({ ...parts, gate: this.node.gate, isWanted: () => this.isWanted });
    const headStarts = new HeadStarts(
      requests,
      now,
      (handler) => this.parksRows(handler),
      (handler) => {
        window.wake(handler);
        wakeUps.wakeAll(handler);
      },
    );
    const transactions = new TransactionCalls({
      requests,
      writesMax: options.store.writesMax,
      headStarts,
      announce: (id, { state, dueAt, revision }) => {
        if (state === 'waiting' && dueAt <= now() + COMMIT_MS)
          wakeUps.wakeForCommit(id.slice(0, id.indexOf('/')), revision);
      },
      awaitIndex: (keys) => switching.awaitIndex(keys),
      storeIn: (call) => records.migrateOnAccess(indexed.storeIn(call)),
    });
    this.opened = { engine, wakeUps, requests, window, indexed, records, switching, transactions };
    if (this.isChosen || this.options.role !== 'member') this.rollout.agree();
    return records;
  }

  /** Begins to read the due schedules of a handler, because this node has become its runner. */
  follow(method: string, demand: () => Demand): void {
    this.opened?.window.follow(idOf(method), demand);
    if (this.isActive) this.opened?.window.wake(idOf(method));
    if (this.isChosen && demand().keys && !this.opened?.requests.index.listGroups)
      this.warnings.raise(
        'CLUSTER_OPTION_UNUSED',
        `concurrencyKey lets only the first due schedules take turns, because the index in ${this.backend} lacks listGroups(); update its adapter`,
        { about: 'concurrencyKey' },
      );
  }

  /** Puts a schedule that this node cannot run off to a later time. The scheduler asks again if the write fails. */
  postpone(key: string): void {
    const revision = this.opened?.window.revisionOf(idOf(key));
    if (revision !== undefined && isScheduleKey(key))
      this.opened?.indexed.postpone(key, revision, this.clock.now()).catch(() => undefined);
  }

  /** Hands a retry that this node has reserved to the other runners, for so many milliseconds. */
  passOn(key: string, delayMs: number): void {
    this.opened?.wakeUps.passRetry(idOf(key), delayMs);
  }

  /** Waits for a switch that all nodes have agreed to. Resolves with true if the schedules are in the index. */
  async awaitSwitch(): Promise<boolean> {
    return (await this.opened?.switching.awaitSwitch()) === true;
  }

  /** Whether the schedules of a handler, or else of any handler, may have large data. */
  hasLargeData(handler: string | undefined): boolean {
    return this.opened?.requests.large.has(handler) === true;
  }

  /** The most schedules of a handler, or else of all handlers, in one request. */
  countBatchRows(handler: string | undefined): number {
    return this.hasLargeData(handler) ? LARGE_ROWS_MAX : BATCH_MAX;
  }

  /** Like `countBatchRows`, for a request whose reply has the rows. */
  countReplyRows(handler: string | undefined): number {
    return this.hasLargeData(handler) ? REPLY_ROWS_MAX : BATCH_MAX;
  }

  /** Rejects unless all nodes can run a schedule with large data (Q16). */
  async checkLargeData(handler: string): Promise<void> {
    const obstacle = this.opened
      ? await this.opened.switching.findObstacleToLargeData()
      : `${this.backend} has no index; use PostgreSQL or Redis as the engine (CLUSTER_ENGINE), with ${OPTION}`;
    if (obstacle !== undefined)
      throw new ClusterError(
        'CLUSTER_VALUE_TOO_LARGE',
        `the data of a schedule of ${handler} exceeds ${DATA_BYTES_MAX} bytes, and ${obstacle}`,
      );
  }

  /** Must come before a write that gives a schedule large data. */
  async admitLargeData(handler: string): Promise<void> {
    await this.checkLargeData(handler);
    this.opened?.requests.large.markHandler(handler);
  }

  /** A call outside a transaction waits for this. Undefined if it need not. */
  awaitOrigin(): Promise<unknown> | undefined {
    return this.opened?.switching.awaitOrigin();
  }

  /** Makes a call in a transaction of the application. Without a key, it may change any schedule. */
  async within<Result>(
    transaction: object,
    key: string | undefined,
    call: (step: TransactionStep) => Promise<Result>,
  ): Promise<Result> {
    if (this.opened === undefined) throw noTransactions(this.backend);
    return this.opened.transactions.run(transaction, key, call);
  }

  /** The schedules whose ids follow `after`, each with its key. It reads as many as the caller takes, up to `limit`. */
  async *list(...query: Parameters<IndexedSchedules['listPages']>): AsyncGenerator<ListedSchedule> {
    for await (const page of this.listPages(...query)) yield* page;
  }

  /** Like `list`, with one step for each request. */
  async *listPages(
    handler: string | undefined,
    onlyFailing: boolean,
    after: string,
    limit: number,
  ): AsyncGenerator<readonly ListedSchedule[]> {
    if (this.opened === undefined) return;
    const { records, requests } = this.opened;
    await records.awaitMigration(this.options.role !== 'observer');
    const [prefix, before] = handler === undefined ? ['', undefined] : [`${handler}/`, `${handler}0`];
    for (let from = after > prefix ? after : prefix, left = limit; left > 0;) {
      const query = { after: from, before, onlyFailing, limit: Math.min(left, this.countReplyRows(handler)) };
      const rows = await requests.ask((index, signal) => index.page(query, signal));
      // The witnesses have no handler.
      const page = rows.filter(({ id }) => !id.startsWith('/'));
      from = rows.at(-1)?.id ?? from;
      left -= page.length;
      yield page.map((row) => [handlerKeyOf(row.id), storedOf(row)]);
      if (rows.length < query.limit) return;
    }
  }

  /** The first due schedules of a handler, each with its key. */
  async listDue(handler: string, limit: number): Promise<(readonly [key: string, stored: StoredRecord])[]> {
    const query = {
      handler,
      state: 'waiting',
      until: Math.floor(this.clock.now()),
      limit: this.opened?.requests.large.limitRows(handler, limit) ?? limit,
      includesHeld: true,
    } as const;
    const [rows = []] = (await this.opened?.requests.askDue([query])) ?? [];
    return rows.map((row) => [handlerKeyOf(row.id), storedOf(row)]);
  }

  async read(key: string): Promise<StoredRecord | undefined> {
    return this.opened?.records.read(key);
  }

  /** From then on, this node reports it if the engine loses what it has acknowledged so far. */
  async witnessWrite(): Promise<void> {
    await this.opened?.requests.witnessWrite();
  }

  /** Asks the engine whether the schedules are in the index. */
  async readMarker(): Promise<boolean> {
    return (await this.opened?.records.readMarker()) === true;
  }

  /** The leader counts the schedules. Without one the oldest member does, because an autoscaler may have stopped all candidates. */
  private findCounter(): string | undefined {
    const members = this.cluster.nodes.filter(({ up, role }) => up && role === 'member');
    return (
      members.find(({ leader }) => leader) ??
      members.sort((one, other) => one.startedAt - other.startedAt || (one.name < other.name ? -1 : 1))[0]
    )?.incarnation;
  }

  private parksRows(handler: string): boolean {
    const index = this.opened?.requests.index;
    return (
      index !== undefined &&
      canPark(index, this.clock.now()) &&
      this.placement?.hasKeys(handlerKeyOf(handler)) === true
    );
  }

  private get backend(): string {
    return this.options.engine?.name ?? 'a mesh';
  }

  private enter(): Promise<void> | undefined {
    const { schedules, engine, env } = this.options;
    // The recommended setup has the option in its code, and develops without an engine.
    const isDevelopment = engine === undefined && signOfProduction(env) === undefined;
    if (this.opened === undefined && schedules === 'indexed' && !isDevelopment)
      this.warnings.raise(
        'CLUSTER_OPTION_UNUSED',
        `${OPTION} has no effect in ${this.backend}: it needs PostgreSQL or Redis as the engine`,
        { about: 'schedules' },
      );
    this.startRegularTasks();
    return this.opened?.switching.delayStart();
  }

  private leave(): void {
    this.life?.timer?.();
    this.life?.ending.abort(new Error('this node has left the cluster'));
    this.life = undefined;
    this.opened?.window.stop();
  }

  private startRegularTasks(): void {
    const { opened, life } = this;
    if (opened && life && this.isChosen)
      life.timer ??= onGrid(
        HORIZON_MS / 2,
        () => this.runRegularTasks(opened, life.ending.signal),
        inBackground(this.runtime),
      );
  }

  private noteSwitch(window: ScheduleWindow, wakeUps: WakeUps): void {
    new TextLogger('ClusterCrons').log(`the schedules are kept in the index in ${this.backend}`);
    this.rollout.agree();
    wakeUps.listen();
    this.startRegularTasks();
    this.opened?.switching.prepareAhead();
    window.refresh().catch(() => undefined);
  }

  private runRegularTasks(opened: Opened, ending: AbortSignal): void {
    const { cluster, counts } = this;
    this.seconds++;
    this.updateRolloutWarnings();
    this.advanceSwitch(opened);
    if (!this.isActive) return;
    this.run('read', () => opened.window.refresh());
    if (this.findCounter() === cluster.self.incarnation)
      this.run('count', () => counts.count(opened.requests, () => this.clock.now(), ending));
    else counts.withdraw();
    if (this.options.role !== 'observer')
      this.run('check', () => opened.requests.checkWitness(counts.read().size > 0));
  }

  private advanceSwitch({ switching }: Opened): void {
    if (!this.isActive) switching.updateOrigin();
    if (switching.isDue) this.run('switch', () => switching.advance());
  }

  private updateRolloutWarnings(): void {
    this.rollout.noteLackingNodes();
    const names = this.rollout.lasting.join(', ');
    const { warnings, isActive } = this;
    const scope = { about: 'index' };
    if (names === '' || isActive) warnings.clear('CLUSTER_OPTION_UNUSED', scope.about);
    if (names === '') warnings.clear('CLUSTER_JOB_BLOCKED', scope.about);
    else if (isActive)
      warnings.raise(
        'CLUSTER_JOB_BLOCKED',
        `${names} cannot run or cancel the indexed schedules; update nest-cluster there`,
        scope,
      );
    else
      warnings.raise(
        'CLUSTER_OPTION_UNUSED',
        `${OPTION} has no effect until it is also set on ${names}`,
        scope,
      );
  }

  private run(task: keyof typeof TASKS, work: () => Promise<void>): void {
    const [words, seconds] = TASKS[task];
    if (this.busy.has(task) || this.seconds % seconds !== 0) return;
    const { warnings, life } = this;
    const code = 'CLUSTER_ENGINE_FAILED';
    this.busy.add(task);
    void work()
      .then(
        () => warnings.clear(code, words),
        (error: unknown) => {
          // An outage fails all tasks, and the first of them speaks for the others (N7).
          if (this.life === life && !warnings.list().some((each) => each.code === code))
            warnings.raise(code, `this node cannot ${words}: ${messageOf(error)}`, {
              about: words,
              lastsMs: 60_000,
            });
        },
      )
      .finally(() => this.busy.delete(task));
  }

  private announce(window: ScheduleWindow, wakeUps: WakeUps, { id, row }: ScheduleWrite): void {
    const handler = id.slice(0, id.indexOf('/'));
    if (row?.state === 'running') return wakeUps.wakeAll(handler);
    if (row === null || row.dueAt > this.clock.now() + HORIZON_MS || window.isOnlyRunner(handler)) return;
    if (window.revisionOf(id) === undefined) wakeUps.wakeNext(handler, { id, row });
    else wakeUps.noteOwnWork(handler);
  }

  private reportLoss(): void {
    const { backend } = this;
    this.warnings.raise(
      'CLUSTER_STORE_INCOMPLETE',
      `${backend} has lost schedules, cancellations or the records of runs in a restart, a fail-over or a restore, so the last runs may ` +
        'repeat: check its persistence, and make the missing schedules and cancellations again',
      { about: 'schedules', lastsMs: LOST_MS },
    );
  }
}
