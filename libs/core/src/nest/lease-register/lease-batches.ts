/**
 * Sends the requests of all elections by name of a node together, one batch at a time (L17). Each keeps its own record and its own
 * condition, so a node that sends them one by one can take part in the same election. A lease counts from before its request waits here (L1).
 */
import type { LeaseChange } from '@nest-cluster/protocol';
import type { ElectionRecords, LeaseRequest, LeaseState } from '../../ports/lease-register.js';
import type { BackgroundRuntime } from '../../ports/runtime.js';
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
  private waiting: Waiting[] = [];
  /** A batch is being gathered, or is on its way. */
  private isBusy = false;

  constructor(
    private readonly exchange: Exchange,
    private readonly timeoutMs: number,
    private readonly runtime: BackgroundRuntime,
  ) {}

  /** The request is not sent after its signal has aborted. */
  send(request: LeaseRequest, signal: AbortSignal): Promise<LeaseState | 'conflict'> {
    return new Promise((resolve, reject) => {
      this.waiting.push({ ...request, signal, resolve, reject });
      this.gather();
    });
  }

  private gather(): void {
    if (this.isBusy || this.waiting.length === 0) return;
    this.isBusy = true;
    // A later turn of the event loop could come after a block of the application.
    void Promise.resolve().then(() => this.sendBatch(this.takeBatch()));
  }

  private takeBatch(): readonly Waiting[] {
    const batch = new Map<string, Waiting>();
    const rest: Waiting[] = [];
    for (const each of this.waiting)
      if (each.signal.aborted) each.reject(each.signal.reason);
      else if (batch.size >= BATCH_MAX || batch.has(each.election)) rest.push(each);
      else batch.set(each.election, each);
    this.waiting = rest;
    return [...batch.values()];
  }

  private async sendBatch(batch: readonly Waiting[]): Promise<void> {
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
    this.isBusy = false;
    this.gather();
  }
}

function isRenewal(change: LeaseChange | undefined): boolean {
  return change !== undefined && change.holder !== null && change.token === change.base?.token;
}
