/** Sends requests in batches, one at a time. Those that arrive while a batch is under way share the next one. */
import type { WaitClock } from './wait-clock.js';

export interface Queued {
  /** The request is not sent after this has aborted. */
  readonly signal?: AbortSignal;
  readonly reject: (reason: unknown) => void;
}

export class BatchQueue<Request extends Queued> {
  /** The oldest request is the first. */
  waiting: Request[] = [];
  private isRunning = false;

  constructor(
    /** Resolves when the next batch may leave. Further requests join it until then. */
    private readonly gather: () => Promise<unknown>,
    /** Takes a batch out of `waiting`, and settles its requests. Must not reject. */
    private readonly sendNext: () => Promise<unknown>,
    /** Learns for how long the queue has work. */
    private readonly clock?: Pick<WaitClock, 'beginWait' | 'endWait'>,
  ) {}

  add(request: Request): void {
    this.waiting.push(request);
    if (!this.isRunning) void this.sendAll();
  }

  /** Takes the first request of each key if it `fits` beside so many others. Rejects those that were aborted. */
  takeBatch(
    keyOf: (request: Request) => string,
    fits: (request: Request, others: number) => boolean,
  ): Request[] {
    const batch = new Map<string, Request>();
    const later: Request[] = [];
    for (const request of this.waiting)
      if (request.signal?.aborted) request.reject(request.signal.reason);
      else if (fits(request, batch.size) && !batch.has(keyOf(request))) batch.set(keyOf(request), request);
      else later.push(request);
    this.waiting = later;
    return [...batch.values()];
  }

  private async sendAll(): Promise<void> {
    this.isRunning = true;
    this.clock?.beginWait();
    while (this.waiting.length > 0) {
      await this.gather();
      await this.sendNext();
    }
    this.clock?.endWait();
    this.isRunning = false;
  }
}
