/**
 * The part of the index that this node holds in memory (Q9). The lanes of each handler say what they need. This class reads for all of
 * them together, and passes on the outcomes of this node's writes.
 */
import { awaitsRetry, isUp } from '@nest-cluster/protocol';
import type { Cancel } from '../../../../support/runtime.js';
import {
  UNMOVED_REVISION,
  type IndexedSchedule,
  type ScheduleRow,
  type ScheduleWrite,
} from '../../../../backend/schedule-index.js';
import type { Cluster } from '../../../../membership/cluster.js';
import type { RecordListener } from '../../record-store.js';
import type { IndexRequests, WriteOutcome } from '../index-requests.js';
import { readUnparked } from '../keys/bays.js';
import { ParkedRows } from '../keys/parked-rows.js';
import { readableOf } from '../rows.js';
import { HORIZON_MS, type Demand, type Question } from './demand.js';
import { DueLane } from './due-lane.js';
import { HeldRows, type Holdings } from './held-rows.js';
import { countUnreserved, reservationAt } from './reservations.js';
import { RunningLane, type Owners } from './running-lane.js';

/** The most that all handlers of one budget together hold, beside the schedules for their slots. */
const BYTES_MAX = 16 * 1024 * 1024;
/**
 * After a read, a message causes the next one only after the time `read`, and a further one for each `row`. Nodes that run a handler side
 * by side add a random part of `node` for each other one, so together they read as often as one. In milliseconds.
 */
const REST_MS = { read: 20, row: 0.5, node: 40 };

/** What a read expects: one new schedule, or any number. After this node has taken one from a wake-up, a single further one is for the others. */
type Expectation = 'one' | 'some' | 'forOthers';

interface Handler {
  readonly demand: () => Demand;
  readonly held: HeldRows;
  readonly waiting: DueLane;
  readonly givenUp: DueLane;
  readonly running: RunningLane;
  /** Only a handler with `concurrencyKey` parks rows. */
  parked?: ParkedRows;
  /** The next read includes the claimed schedules. */
  checksRuns: boolean;
  timer: Cancel | undefined;
  /** What the read of the timer expects. */
  timerExpects: Expectation;
}

interface ReadListener {
  /** A read has left schedules of this handler for another runner. */
  passOn(handler: string): void;
  /** A read has brought these waiting schedules. */
  noteRows(handler: string, rows: readonly IndexedSchedule[], areReserved: boolean): void;
}

export class ScheduleWindow {
  /** What the next read expects of each handler that has a cause to ask. */
  private expected = new Map<string, Expectation>();
  private readonly handlers = new Map<string, Handler>();
  /** The handlers that take part in the next read. */
  private readonly asking = new Set<Handler>();
  private readonly holdings: Holdings;
  private owners: Owners = { self: '', others: new Set() };
  /** The read that waits for earlier requests to end. */
  private next: Promise<void> | undefined;
  private restsUntil = 0;
  private failures = 0;

  constructor(
    private readonly requests: IndexRequests,
    private readonly cluster: Pick<Cluster, 'self' | 'nodes'>,
    now: () => number,
    changed: RecordListener,
    readonly listener: ReadListener,
  ) {
    const { mono } = requests.settings.runtime;
    const freeBytes = { usual: BYTES_MAX, large: BYTES_MAX };
    this.holdings = { freeBytes, large: requests.large, backlogSince: undefined, mono, now, changed };
  }

  /** Set while schedules enter that have waited outside since this time. */
  get backlogSince(): number | undefined {
    return this.holdings.backlogSince;
  }

  /** The time until a message may cause the next read, in milliseconds. */
  get restMs(): number {
    return Math.max(0, this.restsUntil - this.holdings.mono());
  }

  /** Includes the handler in the reads, because this node has become one of its runners. */
  follow(name: string, demand: () => Demand): void {
    const handler =
      this.handlers.get(name) ??
      createHandler(new HeldRows(name, this.holdings), demand, () => this.listener.passOn(name));
    this.handlers.set(name, handler);
    const { keys } = demand();
    const readAgain = (isNewBay: boolean): void => {
      this.readQuietly(handler);
      if (isNewBay)
        for (let others = demand().share.count - 1; others > 0; others--) this.listener.passOn(name);
    };
    const { held, waiting: lane } = handler;
    if (keys)
      handler.parked ??= new ParkedRows({ ...keys, held, lane, requests: this.requests, demand, readAgain });
    handler.waiting.restart();
    handler.running.doubt('others');
  }

  isOnlyRunner(handler: string): boolean {
    const demand = this.handlers.get(handler)?.demand();
    return demand?.isRunner === true && demand.share.count === 1;
  }

  revisionOf(id: string): number | undefined {
    return this.findHandler(id)?.held.find(id)?.revision;
  }

  /** Reads the due and the claimed schedules of all handlers. */
  refresh(): Promise<void> {
    if (this.handlers.size === 0) return Promise.resolve();
    for (const handler of this.handlers.values()) {
      handler.checksRuns = true;
      if (this.asking.has(handler)) this.expected.set(handler.held.handler, 'some');
      this.asking.add(handler);
    }
    return this.queueRead();
  }

  /** Reads soon, because another node has changed a schedule of this handler that may belong here. */
  wake(name: string): void {
    const handler = this.handlers.get(name);
    if (handler === undefined) return;
    handler.checksRuns = true;
    this.readSoon(handler);
  }

  /** A schedule of this handler is due soon, and no other runner knows of it. False if another one could begin it sooner. */
  offer(name: string): boolean {
    const handler = this.handlers.get(name);
    if (!handler || !this.mayBegin(name)) return false;
    this.readSoon(handler, 0);
    return true;
  }

  /** False if another runner could begin a schedule of this handler sooner. */
  mayBegin(name: string): boolean {
    const demand = this.handlers.get(name)?.demand();
    return demand?.isRunner === true && (demand.freeSlots > 0 || demand.share.count === 1);
  }

  /** Resolves after a read, even if it fails. `isLone`: only one schedule is new, so there is no batch to count. */
  async readNow(name: string, isLone: boolean): Promise<void> {
    const handler = this.handlers.get(name);
    if (handler) this.readQuietly(handler, isLone ? 'one' : 'some');
    await this.next?.catch(() => undefined);
  }

  /** Takes a waiting schedule that another node has just written. Resolves with false if only a read can tell whether it belongs here. */
  takeRow(row: IndexedSchedule, dueAt: number): Promise<boolean> {
    // The answer to an earlier read would lack the row, and remove it.
    return this.requests.enqueue(async () => {
      const handler = this.findHandler(row.id);
      if (!handler || handler.timer || this.asking.has(handler) || handler.parked?.isInUse) return false;
      const { held, waiting, demand } = handler;
      if (held.find(row.id) || !this.mayBegin(held.handler)) return false;
      if (!waiting.admits(dueAt) && !waiting.hasSlotFor(dueAt, demand())) return false;
      held.put('waiting', row);
      // An earlier schedule may have woken nobody. The read for it rests, so that the claim comes first.
      this.restsUntil = this.holdings.mono() + REST_MS.read;
      this.readSoon(handler, 0, 'forOthers');
      return true;
    });
  }

  /** Forgets a schedule that waits. Returns false if this node holds no such one. */
  dropRow(id: string): boolean {
    const handler = this.findHandler(id);
    if (!handler?.held.waiting.has(id)) return false;
    handler.held.remove(id);
    if (handler.waiting.isLow) this.readSoon(handler);
    return true;
  }

  /** Takes a retry that another node has reserved and passed on. If the read fails, the end of that reservation brings it back. */
  adoptRow(id: string): void {
    const handler = this.findHandler(id);
    const demand = handler?.demand();
    if (!handler || !demand?.isRunner || !demand.wantsRetries()) return;
    this.requests.read(id).then(
      (row) => {
        const stored = row && readableOf(row);
        if (!row || !stored?.record || handler.held.find(id) || row.bytes.length > handler.held.freeBytes)
          return;
        if (awaitsRetry(stored.record) && demand.takesRetry(stored.record))
          handler.held.put('waiting', row, stored);
      },
      () => undefined,
    );
  }

  stop(): void {
    for (const handler of this.handlers.values()) {
      handler.timer?.();
      handler.timer = undefined;
    }
  }

  private findHandler(id: string): Handler | undefined {
    return this.handlers.get(id.slice(0, id.indexOf('/')));
  }

  /** `others`: the number of further nodes that read for the same cause. */
  private readSoon(
    handler: Handler,
    others = handler.demand().share.count - 1,
    expects: Expectation = 'some',
  ): void {
    handler.timerExpects = expects;
    if (handler.timer) return;
    const { runtime } = this.requests.settings;
    const jitterMs = others > 0 ? runtime.random() * others * REST_MS.node : 0;
    handler.timer = runtime.background(this.restMs + jitterMs, () => {
      handler.timer = undefined;
      this.readQuietly(handler, handler.timerExpects);
    });
  }

  /** Ignores a failure, because the regular read reports it. */
  private readQuietly(handler: Handler, expects: Expectation = 'some'): void {
    const name = handler.held.handler;
    this.expected.set(name, this.asking.has(handler) ? 'some' : expects);
    this.asking.add(handler);
    if (this.next === undefined) this.queueRead().catch(() => undefined);
  }

  private queueRead(): Promise<void> {
    return (this.next ??= this.requests.enqueue(async () => {
      this.next = undefined;
      const { expected } = this;
      this.expected = new Map();
      const handlers = [...this.asking];
      this.asking.clear();
      const keyed = handlers.flatMap(({ parked }) => (parked?.isInUse ? [parked] : []));
      for (const parked of keyed) await parked.prepareRead();
      const gathered = this.gatherQuestions(handlers);
      const questions = gathered.some(({ narrow }) => narrow)
        ? await this.narrowAll(gathered, expected)
        : gathered;
      for (const reserves of [false, true])
        for (const skipsParked of [undefined, true]) {
          const alike = questions.filter(
            (each) => each.reserves === reserves && each.skipsParked === skipsParked,
          );
          if (alike.length > 0) await this.read(alike, reserves);
        }
      for (const parked of keyed) await parked.finishRead();
    }));
  }

  private gatherQuestions(handlers: readonly Handler[]): readonly Question[] {
    if (handlers.some(({ checksRuns }) => checksRuns)) this.updateOwners();
    return handlers.flatMap((handler) => {
      const { waiting, givenUp, running, checksRuns } = handler;
      const allowance = Math.ceil(handler.held.freeRows / handlers.length);
      const demand = handler.demand();
      handler.checksRuns = false;
      return [
        (handler.parked ?? waiting).ask(demand, allowance),
        givenUp.ask(demand, allowance),
        checksRuns ? running.ask(demand, this.owners) : undefined,
      ].filter((question) => question !== undefined);
    });
  }

  /** Returns the questions that are left. It counts only where work is expected or found, so an idle node makes one request. */
  private async narrowAll(
    questions: readonly Question[],
    expected: ScheduleWindow['expected'],
  ): Promise<readonly Question[]> {
    const { requests, holdings } = this;
    if (!requests.index.reserve || !requests.index.countDue) return questions;
    const select = (cause?: Expectation): Question[] =>
      questions.filter(({ narrow, query }) => narrow && expected.get(query.handler) === cause);
    const open = [...select('some'), ...select('forOthers')];
    const peeks = select().map((question): Question => ({
      query: { ...question.query, limit: 1, includesHeld: true },
      reserves: false,
      take: (rows) => void (rows.length > 0 ? open.push(question) : question.narrow?.(0)),
    }));
    const plain = peeks.length > 0 ? questions.filter((each) => !each.reserves && !each.skipsParked) : [];
    if (peeks.length > 0) await this.read([...plain, ...peeks], false);
    const counts = await countUnreserved(
      open.map(({ query }) => query),
      holdings.now(),
      (queries) => requests.ask(async (index, signal) => index.countDue?.(queries, signal)),
    );
    return [
      ...questions.filter((question) => !question.narrow && !plain.includes(question)),
      ...select('one').flatMap(({ narrow }) => narrow?.(1) ?? []),
      ...open.flatMap(({ narrow, query }, at) => {
        const count = counts[at] ?? Infinity;
        const passesOn = count === 1 && expected.get(query.handler) === 'forOthers';
        if (passesOn) this.listener.passOn(query.handler);
        return narrow?.(passesOn ? 0 : count) ?? [];
      }),
    ];
  }

  private updateOwners(): void {
    const { cluster, owners, requests } = this;
    const self = cluster.self.incarnation;
    const others = new Set(cluster.nodes.filter(isUp).map(({ incarnation }) => incarnation));
    others.delete(self);
    const hasLostNode = [...owners.others].some((owner) => !others.has(owner));
    for (const { running } of this.handlers.values()) {
      if (hasLostNode) running.doubt('others');
      if (this.failures !== requests.failures) running.doubt('own');
    }
    this.owners = { self, others };
    this.failures = requests.failures;
  }

  /** An index without reservations gives all nodes the same schedules, and their claims decide. */
  private async read(questions: readonly Question[], reserves: boolean): Promise<void> {
    const { mono, now } = this.holdings;
    const queries = questions.map(({ query }) => query);
    const answers = await this.requests.askDue(queries, (index, bounded, signal) => {
      if (questions[0]?.skipsParked) return readUnparked(index, bounded, reserves, now(), signal);
      return reserves && index.reserve
        ? index.reserve(bounded, reservationAt(now()), signal)
        : index.due(bounded, signal);
    });
    for (const [at, { take }] of questions.entries()) take(answers[at] ?? []);
    for (const [at, { handler, state, includesHeld }] of queries.entries())
      if (state === 'waiting' && !includesHeld) this.listener.noteRows(handler, answers[at] ?? [], reserves);
    this.restsUntil =
      mono() + REST_MS.read + answers.reduce((sum, { length }) => sum + length, 0) * REST_MS.row;
  }

  takeOutcome(write: ScheduleWrite, outcome: WriteOutcome): void {
    const { id, row } = write;
    const handler = this.findHandler(id);
    // A write that keeps the revision has only parked the row.
    if (handler === undefined || row?.revision === write.expected) return;
    const { held, waiting, givenUp } = handler;
    const state = held.find(id)?.state;
    if (outcome.type === 'done') {
      if (state && row?.state !== 'running') (state === 'givenUp' ? givenUp : waiting).noteEnd();
      this.takeWritten(handler, write, outcome);
    } else if (state === 'running') {
      const current = outcome.type === 'conflict' ? outcome.current : undefined;
      if (current && current.revision !== UNMOVED_REVISION) held.put(state, current, readableOf(current));
      else if (outcome.type === 'conflict') held.remove(id);
    } else if (state) {
      // Only a read can tell whether the schedule still belongs here.
      held.remove(id);
      this.readSoon(handler);
    }
    const freesKey = handler.parked?.hasRows && row?.state !== 'running';
    if (state && (waiting.isLow || givenUp.isLow || freesKey)) this.readQuietly(handler);
  }

  private admits(handler: Handler, { state, dueAt }: ScheduleRow): boolean {
    return state === 'running' || handler[state].admits(dueAt);
  }

  private takeWritten(
    handler: Handler,
    { id, expected, row }: ScheduleWrite,
    { stored }: Extract<WriteOutcome, { readonly type: 'done' }>,
  ): void {
    const isNew = expected === undefined && row?.state === 'waiting';
    const mayOvertake = row?.state === 'waiting' && handler.parked?.hasRows;
    if (
      row &&
      !mayOvertake &&
      (this.admits(handler, row) || (isNew && handler.waiting.keeps(row.dueAt, handler.demand())))
    )
      return handler.held.put(row.state, { id, revision: row.revision, bytes: row.bytes }, stored);
    handler.held.remove(id);
    // The call offers it to one of the runners.
    if (isNew && handler.demand().share.count > 1) return;
    if (
      row?.state === 'waiting' &&
      (handler.waiting.needsWake || mayOvertake) &&
      row.dueAt <= this.holdings.now() + HORIZON_MS
    )
      this.readSoon(handler);
  }
}

function createHandler(held: HeldRows, demand: () => Demand, passOn: () => void): Handler {
  const [waiting, givenUp] = [new DueLane('waiting', held, passOn), new DueLane('givenUp', held)];
  return {
    demand,
    held,
    waiting,
    givenUp,
    running: new RunningLane(held),
    checksRuns: true,
    timer: undefined,
    timerExpects: 'some',
  };
}
