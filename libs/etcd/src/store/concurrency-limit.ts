/** Limits the number of requests in flight. Each of them needs a connection of its own, and a new one needs a TLS handshake. */
import { Fifo } from '@nest-cluster/core/internal';

export class ConcurrencyLimit {
  /** Start the requests that wait, in their order. */
  private readonly waiting = new Fifo<() => void>();

  constructor(private free: number) {}

  /** Rejects without sending the request if the signal aborts before its turn. */
  async run<Result>(request: () => Promise<Result>, signal: AbortSignal): Promise<Result> {
    if (this.free > 0) this.free--;
    else await new Promise<void>((start) => this.waiting.push(start));
    try {
      signal.throwIfAborted();
      return await request();
    } finally {
      const next = this.waiting.shift();
      if (next === undefined) this.free++;
      else next();
    }
  }
}
