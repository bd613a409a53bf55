/**
 * Timeouts for many requests. Requests that begin at about the same time share a timer and an abort signal, because creating
 * those takes longer than a write in a batch.
 */
import { setMaxListeners } from 'node:events';
import type { Cancel, Runtime } from './runtime.js';
import { WaitClock } from './wait-clock.js';

/** A request may get this share of its timeout in addition. */
const TOLERANCE = 0.01;
/** Maximum number of pending requests with one signal. Node compares each new listener with all others. */
const SHARING_MAX = 128;

interface Timeout {
  readonly controller: AbortController;
  /** Monotonic time until which further requests may share it. */
  readonly openUntil: number;
  /** Reject the pending requests. */
  readonly pending: Set<(reason: unknown) => void>;
  readonly cancel: Cancel;
}

export class RequestTimeouts {
  /** The clock of the timeouts. */
  readonly clock: WaitClock;
  private readonly running = new Set<Timeout>();
  private latest: Timeout | undefined;
  private closed: Error | undefined;

  constructor(
    private readonly ms: number,
    /** Name of the system in the error. */
    private readonly system: string,
    runtime: Pick<Runtime, 'mono' | 'after'>,
  ) {
    this.clock = new WaitClock(runtime);
  }

  /** Settles like the request, or rejects and aborts its signal after the timeout. Requests time out in their order. */
  async within<Answer>(request: (signal: AbortSignal) => Promise<Answer>): Promise<Answer> {
    if (this.closed !== undefined) throw this.closed;
    this.clock.beginWait();
    const timeout = this.shared();
    let own = (_reason: unknown): void => undefined;
    try {
      return await new Promise((resolve, reject) => {
        timeout.pending.add((own = reject));
        request(timeout.controller.signal).then(resolve, reject);
      });
    } finally {
      this.clock.endWait();
      timeout.pending.delete(own);
      if (timeout.pending.size === 0 && timeout !== this.latest) this.end(timeout);
    }
  }

  /** Rejects and aborts all pending requests, and rejects later ones (N6). */
  close(reason: Error): void {
    this.closed = reason;
    this.clock.rest();
    for (const timeout of this.running) this.abort(timeout, reason);
  }

  private shared(): Timeout {
    const { latest, ms } = this;
    const now = this.clock.mono();
    if (latest !== undefined && now < latest.openUntil && latest.pending.size < SHARING_MAX) return latest;
    if (latest?.pending.size === 0) this.end(latest);
    const controller = new AbortController();
    setMaxListeners(Infinity, controller.signal);
    const cancel = this.clock.after(ms + ms * TOLERANCE, () =>
      this.abort(timeout, new Error(`${this.system} did not answer within ${ms} ms`)),
    );
    const timeout: Timeout = { controller, openUntil: now + ms * TOLERANCE, pending: new Set(), cancel };
    this.running.add(timeout);
    return (this.latest = timeout);
  }

  private abort(timeout: Timeout, reason: Error): void {
    this.end(timeout);
    if (timeout.pending.size > 0) timeout.controller.abort(reason);
    for (const reject of timeout.pending) reject(reason);
  }

  private end(timeout: Timeout): void {
    timeout.cancel();
    this.running.delete(timeout);
    if (this.latest === timeout) this.latest = undefined;
  }
}
