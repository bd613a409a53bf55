/** Limits the number of requests in flight, for systems in which each needs a connection of its own. */
export class ConcurrencyLimit {
  /** Start the requests that wait, in their order. */
  private readonly waiting = new Set<() => void>();

  constructor(private free: number) {}

  /** True if a request would be sent at once. */
  get hasRoom(): boolean {
    return this.free > 0;
  }

  /** Rejects without sending the request if the signal aborts before its turn. A request keeps its place until it settles. */
  async run<Result>(request: () => PromiseLike<Result>, signal?: AbortSignal): Promise<Result> {
    signal?.throwIfAborted();
    if (this.free > 0) this.free--;
    else await this.turn(signal);
    try {
      signal?.throwIfAborted();
      return await request();
    } finally {
      const [next] = this.waiting;
      if (next === undefined) this.free++;
      else next();
    }
  }

  private turn(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.waiting.delete(start);
        reject(signal?.reason);
      };
      const start = (): void => {
        this.waiting.delete(start);
        signal?.removeEventListener('abort', abort);
        resolve();
      };
      this.waiting.add(start);
      signal?.addEventListener('abort', abort, { once: true });
    });
  }
}
