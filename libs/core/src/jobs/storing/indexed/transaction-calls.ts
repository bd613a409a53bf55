/**
 * The calls in transactions of the application (Q10). One object may stand for the transactions of all requests, as an injected manager
 * does. Only the engine knows then which calls share a transaction, and must keep their order (Q2).
 */
import { ClusterError } from '@nest-cluster/protocol';
import { orAborted } from '../../../support/abort.js';
import { inBackground, type Cancel } from '../../../support/runtime.js';
import type { ScheduleTransaction } from '../../../backend/schedule-index.js';
import { afterWaiting } from '../../../support/wait-clock.js';
import { ConcurrencyLimit } from '../../../support/concurrency-limit.js';
import { holdsWithin } from '../../../support/with-timeout.js';
import type { RecordStore } from '../record-store.js';
import type { IndexRequests } from './index-requests.js';
import type { HeadStarts } from './head-starts.js';
import { TransactionCall } from './transaction-call.js';

/** So many calls with an object of unknown connection run at once. More could miss their deadline behind each other on one connection. */
const SHARED_MAX = 100;
/** The time by which a client may delay an earlier statement of a transaction against a later one, in milliseconds. */
const REORDER_MS = 100;

/** Runs the requests for these schedules within one deadline. */
export type TransactionStep = <Result>(
  keys: readonly string[],
  act: (store: RecordStore, call: TransactionCall) => Promise<Result>,
) => Promise<Result>;

export interface CallParts {
  readonly requests: IndexRequests;
  readonly writesMax: number;
  readonly headStarts: HeadStarts;
  readonly announce: TransactionCall['announce'];
  /** Resolves when the index stores these schedules; undefined if it does already. */
  readonly awaitIndex: (keys: readonly string[]) => Promise<void> | undefined;
  readonly storeIn: (call: TransactionCall) => RecordStore;
}

interface Pending {
  /** The key of the schedule; undefined for a call with many schedules. */
  readonly key: string | undefined;
  /** The sequence number, which is greater for later calls. */
  readonly number: number;
  readonly access: ScheduleTransaction;
  readonly timeout: AbortController;
  /** Monotonic time at which its transaction last answered for a call that waits in this node. */
  advancedAt: number;
  result?: Promise<unknown>;
}

export class TransactionCalls {
  /** The calls that are under way, by connection, or else by the object that the application has passed. */
  private readonly pending = new WeakMap<object, Set<Pending>>();
  private readonly limits = new WeakMap<object, ConcurrencyLimit>();
  private calls = 0;
  private waiting = 0;

  constructor(private readonly parts: CallParts) {}

  /** The errors of the transaction pass unchanged. Nothing may be awaited before `bind`, or a rollback could come first. */
  async run<Result>(
    transaction: object,
    key: string | undefined,
    work: (step: TransactionStep) => Promise<Result>,
  ): Promise<Result> {
    const { index, settings } = this.parts.requests;
    const timeout = new AbortController();
    const access = index.within?.(transaction, timeout.signal);
    if (access === undefined) throw noTransactions(settings.engine);
    if (this.waiting >= this.parts.writesMax) throw tooManyCalls();
    const connection = index.connectionOf ? index.connectionOf(transaction) : transaction;
    const line = connection ?? transaction;
    const all = this.pending.get(line) ?? new Set();
    this.pending.set(line, all);
    const own: Pending = { key, number: this.calls++, access, timeout, advancedAt: -Infinity };
    const execute = async (): Promise<Result> => {
      const earlier = [...all].filter((other) => key === undefined || (other.key ?? key) === key);
      all.add(own);
      if (earlier.length > 0) await this.followEarlier(own, () => earlier.filter((other) => all.has(other)));
      return work(this.stepOf(own));
    };
    // The calls of a transaction wait for each other however many they are, and each has its own deadline.
    const limit = this.limits.get(line) ?? new ConcurrencyLimit(connection ? 1 : SHARED_MAX);
    this.limits.set(line, limit);
    this.waiting++;
    const result = limit.run(() => execute().finally(() => all.delete(own))).finally(() => this.waiting--);
    own.result = result;
    const isSurplus = !connection && !all.has(own);
    // The next request of the call reports a failure.
    access.bind?.().then(
      () => isSurplus && this.noteAdvance(own, all),
      () => undefined,
    );
    return result.finally(() => access.release?.());
  }

  private stepOf(own: Pending): TransactionStep {
    const { requests, headStarts, awaitIndex, storeIn, announce } = this.parts;
    return async (keys, act) => {
      // A first request in the tick of the call saves the one for `bind`.
      const wait = awaitIndex(keys);
      if (wait) await wait;
      requests.settings.checkWriter();
      const call = new TransactionCall(own.access, headStarts, () => requests.nextRevision(), announce);
      return this.awaitInTime(own, act(storeIn(call), call));
    };
  }

  /** A connection answers in order. So a call that has no answer when this one has its own waits in another transaction. */
  private async followEarlier(own: Pending, listEarlier: () => readonly Pending[]): Promise<void> {
    const { access } = own;
    if (access.identify) await this.awaitInTime(own, access.identify());
    const areKnown = (): boolean => listEarlier().every((other) => other.access.transactionId !== undefined);
    await holdsWithin(REORDER_MS, areKnown, this.parts.requests.settings.runtime);
    for (const other of listEarlier())
      if (other.access.transactionId === access.transactionId) await other.result?.catch(() => undefined);
  }

  /** Thousands of calls may bind themselves ahead of the next request of one that runs. That wait does not count. */
  private noteAdvance(bound: Pending, running: ReadonlySet<Pending>): void {
    const now = this.parts.requests.settings.runtime.mono();
    for (const other of running) {
      const id = other.access.transactionId;
      if (id === undefined ? other.number > bound.number : id === bound.access.transactionId)
        other.advancedAt = now;
    }
  }

  private async awaitInTime<Result>(own: Pending, answer: Promise<Result>): Promise<Result> {
    const { timeoutMs, runtime } = this.parts.requests.settings;
    const expireAfter = (ms: number): Cancel => afterWaiting(ms, expire, inBackground(runtime));
    const expire = (): void => {
      const leftMs = Math.ceil(own.advancedAt + timeoutMs - runtime.mono());
      if (leftMs > 0) callOff = expireAfter(leftMs);
      else own.timeout.abort(waitedTooLong(timeoutMs));
    };
    let callOff = expireAfter(timeoutMs);
    try {
      return await orAborted(answer, own.timeout.signal);
    } finally {
      callOff();
    }
  }
}

export function tooManyCalls(): ClusterError {
  return new ClusterError('CLUSTER_STORE_BUSY', 'too many calls wait for schedules; nothing was written');
}

function waitedTooLong(ms: number): ClusterError {
  return new ClusterError(
    'CLUSTER_BUSY',
    `the transaction has waited for ${ms} ms, behind its own earlier statements or for another one that holds the same schedule; ` +
      'roll it back, because the call may still be executed in it. If it sends many statements at once, await them first, and then call scheduleMany()',
  );
}

export function noTransactions(backend: string): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `schedules in ${backend} cannot take part in a transaction; set engine (CLUSTER_ENGINE) to the application's PostgreSQL, and schedules: 'indexed' (CLUSTER_SCHEDULES). ` +
      `In a test, pass schedules: 'indexed' to isolatedCluster(), or to a ClusterTestingModule with backend: 'engine'`,
  );
}
