/**
 * The store of this node together with the conditional entries. A key has one of both. Plain writes to a conditional entry are
 * decided by the leader, too, so they are never concurrent with a conditional write.
 */
import type {
  AckLevel,
  Choice,
  DroppedChanges,
  PartitionChanges,
  PartitionDiff,
  RecoveryMode,
  StoreStatus,
} from '@nest-cluster/protocol';
import type { ApplicationValue, StoreCounters, StoreProvider } from '../../ports/store-provider.js';
import type { ConditionalEntries } from './conditional-entries.js';
import type { Runtime } from '../../ports/runtime.js';
import { inBatches } from '../../ports/in-turns.js';

const CLEARED_AT_ONCE = 512;

export class StoreWithConditions implements StoreProvider {
  constructor(
    private readonly store: StoreProvider,
    private readonly conditional: ConditionalEntries,
    private readonly runtime: Runtime,
  ) {}

  get name(): string {
    return this.store.name;
  }

  get isReady(): boolean {
    return this.store.isReady;
  }

  get isLagging(): boolean {
    return this.store.isLagging;
  }

  get bytes(): number {
    return (this.store.bytes ?? 0) + this.conditional.bytes;
  }

  get size(): number {
    return this.store.size + this.conditional.size;
  }

  read(key: string): ApplicationValue | undefined {
    return this.conditional.read(key) ?? this.store.read(key);
  }

  *entries(): IterableIterator<readonly [string, ApplicationValue]> {
    yield* this.conditional.entries();
    for (const entry of this.store.entries()) if (this.conditional.read(entry[0]) === undefined) yield entry;
  }

  write(key: string, value: unknown, ttlMs: number, ack: AckLevel): Promise<void> {
    if (!this.conditional.owns(key)) return this.store.write(key, value, ttlMs, ack);
    return this.conditional.write(key, value, ttlMs).then(() => undefined);
  }

  delete(key: string, ack: AckLevel): Promise<boolean> {
    if (!this.conditional.owns(key)) return this.store.delete(key, ack);
    if (this.store.read(key) === undefined) return this.conditional.delete(key);
    // It was written before its prefix became conditional.
    return Promise.all([this.store.delete(key, ack), this.conditional.delete(key)]).then(() => true);
  }

  async clear(ack: AckLevel): Promise<void> {
    const keys = [...this.conditional.entries()].map(([key]) => key);
    await Promise.all([
      this.store.clear(ack),
      inBatches(keys, CLEARED_AT_ONCE, this.runtime, (key) => this.conditional.delete(key)),
    ]);
  }

  status(): StoreStatus {
    const status = this.store.status();
    return { ...status, size: status.size + this.conditional.size };
  }

  counters(): StoreCounters {
    return this.store.counters();
  }

  recover(mode: RecoveryMode): void {
    this.store.recover(mode);
  }

  diff(partition: string): Promise<PartitionDiff> {
    return this.store.diff(partition);
  }

  changes(partition: string): Promise<PartitionChanges<unknown>> | undefined {
    return this.store.changes?.(partition);
  }

  dropped(): readonly DroppedChanges<unknown>[] | undefined {
    return this.store.dropped?.();
  }

  resolve(partition: string, choice: Choice): Promise<void> {
    return this.store.resolve(partition, choice);
  }
}
