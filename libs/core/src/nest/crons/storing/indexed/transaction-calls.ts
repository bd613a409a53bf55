/**
 * The calls in transactions of the application (Q10). One object may stand for the transactions of all requests, as an injected manager
 * does. Only the engine knows then which calls share a transaction, and must keep their order (Q2).
 */
import { ClusterError } from '@nest-cluster/protocol';
import { answerWithin } from '../../../../ports/abort.js';
import { inBackground } from '../../../../ports/runtime.js';
import type { ScheduleTransaction } from '../../../../ports/schedule-index.js';
import { afterWaiting } from '../../../../ports/wait-clock.js';
import { holdsWithin } from '../../../with-timeout.js';
import type { RecordStore } from '../record-store.js';
import type { CallOrder } from './call-order.js';
import type { IndexRequests } from './index-requests.js';
import type { RunnerTurns } from './runner-turns.js';
import { TransactionCall } from './transaction-call.js';

/** So many calls with an object of unknown connection run at once. More could miss their deadline behind each other on one connection. */
const SHARED_MAX = 100;
/** The time by which a client may delay an earlier statement of a transaction against a later one, in milliseconds. */
const REORDER_MS = 100;

export type CallInTransaction<Result> = (store: RecordStore, call: TransactionCall) => Promise<Result>;

export interface CallParts {
  readonly requests: IndexRequests;
  readonly order: CallOrder;
  readonly turns: RunnerTurns;
  /** Resolves when the index is the place of this schedule. */
  readonly awaitIndex: (key: string) => Promise<void>;
  readonly storeIn: (call: TransactionCall) => RecordStore;
}

interface Pending {
  readonly key: string;
  access?: ScheduleTransaction;
  result?: Promise<unknown>;
}

export class TransactionCalls {
  /** By connection, or else by the object that the application has passed. */
  private readonly pending = new WeakMap<object, Set<Pending>>();

  constructor(private readonly parts: CallParts) {}

  /** The errors of the transaction pass unchanged. */
  async run<Result>(transaction: object, key: string, act: CallInTransaction<Result>): Promise<Result> {
    const { requests, order, turns, awaitIndex, storeIn } = this.parts;
    const { index, settings } = requests;
    const open = index.within?.bind(index);
    if (open === undefined) throw noTransactions(settings.engine);
    const connection = index.connectionOf ? index.connectionOf(transaction) : transaction;
    const line = connection ?? transaction;
    const all = this.pending.get(line) ?? new Set();
    this.pending.set(line, all);
    const own: Pending = { key };
    const execute = async (): Promise<Result> => {
      const earlier = [...all].filter((other) => other.key === key);
      all.add(own);
      await awaitIndex(key);
      settings.checkWriter();
      return this.runInTime(async (signal) => {
        const call = new TransactionCall((own.access = open(transaction, signal)), turns);
        if (earlier.length > 0)
          await this.followEarlier(call.access, () => earlier.filter((other) => all.has(other)));
        return act(storeIn(call), call);
      });
    };
    return (own.result = order.run(
      key,
      line,
      () => execute().finally(() => all.delete(own)),
      connection ? 1 : SHARED_MAX,
    ));
  }

  /** A connection answers in order. So a call that has no answer when this one has its own waits in another transaction. */
  private async followEarlier(
    access: ScheduleTransaction,
    listEarlier: () => readonly Pending[],
  ): Promise<void> {
    await access.identify?.();
    const areKnown = (): boolean => listEarlier().every((other) => other.access?.transactionId !== undefined);
    await holdsWithin(REORDER_MS, areKnown, this.parts.requests.settings.runtime);
    for (const other of listEarlier())
      if (other.access?.transactionId === access.transactionId) await other.result?.catch(() => undefined);
  }

  private async runInTime<Result>(act: (signal: AbortSignal) => Promise<Result>): Promise<Result> {
    const { timeoutMs, runtime } = this.parts.requests.settings;
    let deadline: AbortSignal | undefined;
    try {
      return await answerWithin(timeoutMs, 'the transaction', (signal) => act((deadline = signal)), [], {
        ...runtime,
        background: (ms, expire) => afterWaiting(ms, expire, inBackground(runtime)),
      });
    } catch (cause) {
      if (!deadline?.aborted) throw cause;
      throw new ClusterError(
        'CLUSTER_BUSY',
        `the transaction has waited for ${timeoutMs} ms, perhaps for another one that holds the same schedule; roll it back, because the call may still be executed in it`,
        { cause },
      );
    }
  }
}

export function noTransactions(backend: string): ClusterError {
  return new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    `schedules in ${backend} cannot take part in a transaction; set engine (CLUSTER_ENGINE) to the application's PostgreSQL, and schedules: 'indexed' (CLUSTER_SCHEDULES). ` +
      `In a test, pass schedules: 'indexed' to isolatedCluster(), or to a ClusterTestingModule with backend: 'engine'`,
  );
}
