/** Counts that only this node has. */
import { lifetimeOf, type Count } from './count.js';

/** Beyond this number of clients, the counts with the oldest changes are forgotten. */
export const CLIENTS_MAX = 100_000;
const SWEEP_MS = 60_000;

export class LocalCounts {
  private readonly counts = new Map<string, { readonly count: Count; readonly until: number }>();
  private sweptAt = 0;

  get(id: string, now: number): Count | undefined {
    if (this.counts.size > 0 && Math.abs(now - this.sweptAt) > SWEEP_MS) this.sweep(now, CLIENTS_MAX);
    const held = this.counts.get(id);
    return held !== undefined && held.until > now ? held.count : undefined;
  }

  set(id: string, count: Count, ttl: number, now: number): void {
    this.counts.delete(id);
    this.counts.set(id, { count, until: now + lifetimeOf(count, ttl, now) });
    if (this.counts.size > CLIENTS_MAX) this.sweep(now, 0.9 * CLIENTS_MAX);
  }

  /** Keeps a newer count. */
  delete(id: string, count: Count): void {
    if (this.counts.get(id)?.count === count) this.counts.delete(id);
  }

  private sweep(now: number, sizeMax: number): void {
    this.sweptAt = now;
    for (const [id, { until }] of this.counts) if (until <= now) this.counts.delete(id);
    for (const id of this.counts.keys()) if (this.counts.size > sizeMax) this.counts.delete(id);
  }
}
