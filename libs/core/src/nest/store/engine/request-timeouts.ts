/**
 * Timeouts for many requests. Requests that begin at about the same time share a timer and an abort signal, because creating
 * those takes longer than a write in a batch.
 */
import { setMaxListeners } from 'node:events';
import type { BackgroundRuntime, Cancel } from '../../../ports/runtime.js';

/** A request may get this share of its timeout in addition. */
const TOLERANCE = 0.01;
/** Maximum number of pending requests with one signal. Node compares each new listener with all others. */
const SHARING_MAX = 128;

interface Timeout {
  readonly signal: AbortSignal;
  /** Monotonic time until which further requests may share it. */
  readonly openUntil: number;
  /** Reject the pending requests. */
  readonly pending: Set<(reason: unknown) => void>;
  readonly cancel: Cancel;
}

export class RequestTimeouts {
  private latest: Timeout | undefined;

  constructor(
    private readonly ms: number,
    /** Name of the system in the error. */
    private readonly system: string,
    private readonly runtime: BackgroundRuntime,
  ) {}

  /** Settles like the request, or rejects and aborts its signal after the timeout. Requests time out in their order. */
  async within<Answer>(request: (signal: AbortSignal) => Promise<Answer>): Promise<Answer> {
    const timeout = this.shared();
    let own = (_reason: unknown): void => undefined;
    try {
      return await new Promise((resolve, reject) => {
        timeout.pending.add((own = reject));
        request(timeout.signal).then(resolve, reject);
      });
    } finally {
      timeout.pending.delete(own);
      if (timeout.pending.size === 0 && timeout !== this.latest) timeout.cancel();
    }
  }

  /** Ends the last timer as soon as no request needs it. */
  release(): void {
    if (this.latest?.pending.size === 0) this.latest.cancel();
    this.latest = undefined;
  }

  private shared(): Timeout {
    const { latest, ms } = this;
    const now = this.runtime.clocks().mono;
    if (latest !== undefined && now < latest.openUntil && latest.pending.size < SHARING_MAX) return latest;
    this.release();
    const controller = new AbortController();
    setMaxListeners(Infinity, controller.signal);
    const pending: Timeout['pending'] = new Set();
    const cancel = this.runtime.after(ms + ms * TOLERANCE, () => {
      if (pending.size === 0) return;
      const error = new Error(`${this.system} did not answer within ${ms} ms`);
      controller.abort(error);
      for (const reject of pending) reject(error);
    });
    return (this.latest = { signal: controller.signal, openUntil: now + ms * TOLERANCE, pending, cancel });
  }
}
