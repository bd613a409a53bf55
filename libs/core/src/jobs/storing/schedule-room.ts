/**
 * The limits of the schedules that each node holds (Q6). Those that have failed for good have a room of their own, so neither kind
 * displaces the other. Only names, expressions and data count. What runs add is bounded for each, and never refused here.
 */
import { givenUpAt, SCHEDULES_MAX, type CronRecord } from '@nest-cluster/protocol';
import { isScheduleKey } from './keys-and-encoding.js';

const BYTES_MAX = 8 * 1024 * 1024;

export class ScheduleRoom {
  bytes = 0;
  private readonly entries = new Map<string, { readonly size: number; readonly failedAt: number }>();

  constructor(private readonly holdsFailed: boolean) {}

  get count(): number {
    return this.entries.size;
  }

  get isOverfull(): boolean {
    return this.count > SCHEDULES_MAX || this.bytes > BYTES_MAX;
  }

  /** True also for a record that belongs elsewhere. */
  fits(key: string, record: CronRecord): boolean {
    const [size, before] = [this.measure(key, record), this.entries.get(key)?.size];
    if (size <= (before ?? 0)) return true;
    return (
      (before !== undefined || this.count < SCHEDULES_MAX) && this.bytes + size - (before ?? 0) <= BYTES_MAX
    );
  }

  set(key: string, record: CronRecord | undefined): void {
    const size = record ? this.measure(key, record) : 0;
    this.bytes += size - (this.entries.get(key)?.size ?? 0);
    if (record && size > 0) this.entries.set(key, { size, failedAt: givenUpAt(record) ?? 0 });
    else this.entries.delete(key);
  }

  /** The key of the schedule that has failed first. */
  findOldest(): string {
    return [...this.entries].reduce((one, other) => (other[1].failedAt < one[1].failedAt ? other : one))[0];
  }

  private measure(key: string, record: CronRecord): number {
    const belongs = isScheduleKey(key) && (givenUpAt(record) !== undefined) === this.holdsFailed;
    return belongs ? key.length + record.plan.length + (record.definition?.data.length ?? 0) : 0;
  }
}
