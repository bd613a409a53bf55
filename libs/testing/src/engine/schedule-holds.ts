/** The schedules of one cluster that open transactions hold. They behave like rows of PostgreSQL at the level `read committed`. */
import type { IndexedSchedule, ScheduleRow, ScheduleTransaction } from '@nest-cluster/core';
import { orAborted } from '@nest-cluster/core/internal';
import type { MemoryTransaction } from './memory-transaction.js';

/** A transaction that changes a schedule. `row` is what it sees. */
interface Change {
  readonly by: MemoryTransaction;
  row: ScheduleRow | undefined;
}

export class ScheduleHolds {
  private readonly changes = new Map<string, Change>();
  private readonly keepers = new Map<string, Set<MemoryTransaction>>();

  constructor(private readonly rows: () => Map<string, ScheduleRow>) {}

  isHeld(id: string): boolean {
    return this.changes.has(id) || this.keepers.has(id);
  }

  /** A write of this row outside a transaction would have to wait. */
  refuses(id: string, row: ScheduleRow | null): boolean {
    return row === null || row.state === 'running' ? this.isHeld(id) : this.changes.has(id);
  }

  open(
    by: MemoryTransaction,
    findUnmoved: (id: string) => IndexedSchedule | undefined,
    signal: AbortSignal,
  ): ScheduleTransaction {
    const see = (id: string): ScheduleRow | undefined => {
      by.checkOpen();
      const change = this.changes.get(id);
      return change?.by === by ? change.row : this.rows().get(id);
    };
    const whenFree = async <Result>(id: string, deletes: boolean, act: () => Result): Promise<Result> => {
      for (;;) {
        const holders = [this.changes.get(id)?.by, ...((deletes && this.keepers.get(id)) || [])];
        const other = holders.find((holder) => holder !== undefined && holder !== by);
        if (other === undefined) return act();
        await orAborted(new Promise((resolve) => other.atEnd(resolve)), signal);
      }
    };
    const write: ScheduleTransaction['write'] = ({ id, expected, row }) =>
      whenFree(id, row === null, () => {
        if ((see(id) ?? findUnmoved(id))?.revision !== expected) return false;
        this.change(id, by).row = row ?? undefined;
        return true;
      });
    return {
      transactionId: by.id,
      write,
      create: (id, row) => write({ id, expected: undefined, row }),
      read: async (id, hold = 'change') => {
        if (see(id) === undefined) return findUnmoved(id);
        return whenFree(id, false, () => {
          const row = see(id);
          if (row === undefined) return undefined;
          if (hold === 'change') this.change(id, by);
          else if (hold === 'keep' || row.state !== 'running') this.keep(id, by);
          return { id, revision: row.revision, bytes: row.bytes };
        });
      },
    };
  }

  private change(id: string, by: MemoryTransaction): Change {
    const known = this.changes.get(id);
    if (known) return known;
    const change: Change = { by, row: this.rows().get(id) };
    by.atEnd((isCommitted) => {
      this.changes.delete(id);
      if (isCommitted && change.row) this.rows().set(id, change.row);
      else if (isCommitted) this.rows().delete(id);
    });
    this.changes.set(id, change);
    return change;
  }

  private keep(id: string, by: MemoryTransaction): void {
    const keepers = this.keepers.getOrInsert(id, new Set()).add(by);
    by.atEnd(() => keepers.delete(by) && keepers.size === 0 && this.keepers.delete(id));
  }
}
