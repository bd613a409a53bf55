/**
 * Sends the requests of all elections by name of a node together, one batch at a time, which leaves room for those of the cluster's lease
 * (L17). Each keeps its own record and its own condition, so a node that sends them one by one can take part in the same election. A lease
 * counts from before its request waits here, so the wait cannot make two nodes lead at once (L1).
 */
import type { LeaseChange } from '@nest-cluster/protocol';
import { BatchQueue } from '../support/batch-queue.js';
import type { ElectionRecords, LeaseRequest, LeaseState } from '../backend/lease-register.js';
import type { BackgroundRuntime } from '../support/runtime.js';
import { requestInTime } from './request-in-time.js';

/** All elections of a node fit into one batch. */
const BATCH_MAX = 1_024;
/** More renewals are not announced, or each node would read once for each other node. The others read at their next beat. */
const ANNOUNCED_MAX = 16;

export type Exchange = NonNullable<ElectionRecords['exchange']>;

interface Waiting extends LeaseRequest {
  readonly signal: AbortSignal;
  readonly resolve: (answer: LeaseState | 'conflict') => void;
  readonly reject: (error: unknown) => void;
}

export class LeaseBatches {
  private readonly queue = new BatchQueue<Waiting>(
    // A later turn of the event loop could come after a block of the application.
    () => Promise.resolve(),
    () => this.sendBatch(),
  );

  constructor(
    private readonly exchange: Exchange,
    private readonly timeoutMs: number,
    private readonly runtime: BackgroundRuntime,
  ) {}

  /** The request is not sent after its signal has aborted. */
  send(request: LeaseRequest, signal: AbortSignal): Promise<LeaseState | 'conflict'> {
    return new Promise((resolve, reject) => this.queue.add({ ...request, signal, resolve, reject }));
  }

  private async sendBatch(): Promise<void> {
    const batch = this.queue.takeBatch(
      ({ election }) => election,
      (_, others) => others < BATCH_MAX,
    );
    const isLarge = batch.filter(({ change }) => isRenewal(change)).length > ANNOUNCED_MAX;
    const requests = batch.map(({ election, change }) => ({
      election,
      change,
      isQuiet: isLarge && isRenewal(change),
    }));
    try {
      const answers =
        batch.length === 0
          ? []
          : await requestInTime((signal) => this.exchange(requests, signal), this.timeoutMs, this.runtime);
      batch.forEach(({ resolve, reject }, at) => {
        const answer = answers[at] ?? new Error('the server has not answered for this election');
        if (answer instanceof Error) reject(answer);
        else resolve(answer);
      });
    } catch (error) {
      for (const { reject } of batch) reject(error);
    }
  }
}

function isRenewal(change: LeaseChange | undefined): boolean {
  return change !== undefined && change.holder !== null && change.token === change.base?.token;
}
