/**
 * Each node removes expired entries from its copy. The writer also deletes them from the engine, and the oldest node deletes those
 * that are left (S5).
 */
import type { RequestTimeouts } from '../../support/request-timeouts.js';
import { withAnySignal } from '../../support/abort.js';
import { yieldToLoop } from '../../support/in-slices.js';
import { inBackground, pause, type Runtime } from '../../support/runtime.js';
import type { StoreEngine } from '../../backend/store-engine.js';
import type { StorePeers } from '../../backend/store-provider.js';
import type { Mirror } from './mirror.js';

/** Shortest and longest time between two checks while entries can expire, in milliseconds. The time may jump. */
const CHECK_MS = { min: 250, max: 10_000 };
const DELETED_AT_ONCE = 256;

export class MirrorCleaner {
  /** Wall clock time of the next expiry that this node waits for. */
  private sleep: { readonly until: number; readonly waking: AbortController } | undefined;

  constructor(
    private readonly engine: StoreEngine,
    private readonly mirror: Mirror,
    private readonly peers: StorePeers | undefined,
    private readonly timeouts: RequestTimeouts,
    private readonly runtime: Runtime,
  ) {}

  async run(signal: AbortSignal): Promise<void> {
    const { mirror, runtime } = this;
    while (!signal.aborted) {
      const due = mirror.expire(runtime.wall(), DELETED_AT_ONCE, () => this.peers?.isCleaner() ?? true);
      const results = await Promise.allSettled(due.map(([key, revision]) => this.delete(key, revision)));
      // Repeated later. The probe of the feed logs that the system does not respond.
      const hasFailed = results.some(({ status }) => status === 'rejected');
      if (!hasFailed && mirror.nextExpiry <= runtime.wall()) await yieldToLoop(runtime);
      else await this.awaitExpiry(signal);
    }
  }

  /** The copy has changed. */
  noticeChange(): void {
    if (this.sleep !== undefined && this.mirror.nextExpiry < this.sleep.until) this.sleep.waking.abort();
  }

  private async awaitExpiry(closing: AbortSignal): Promise<void> {
    const timers = inBackground(this.runtime);
    await pause(CHECK_MS.min, closing, timers);
    const until = this.mirror.nextExpiry;
    const leftMs = until - this.runtime.wall();
    if (leftMs <= 0) return;
    const waking = new AbortController();
    this.sleep = { until, waking };
    const sleepMs = until === Infinity ? Infinity : Math.min(leftMs, CHECK_MS.max);
    await withAnySignal([closing, waking.signal], (signal) => pause(sleepMs, signal, timers));
    this.sleep = undefined;
  }

  private async delete(key: string, expected: number): Promise<void> {
    await this.timeouts.within((signal) => this.engine.write({ key, bytes: null, expected }, signal));
    this.mirror.deleted(key, expected);
  }
}
