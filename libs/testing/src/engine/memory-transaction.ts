/** A stand-in for a transaction of the application. */
import { ClusterError } from '@nest-cluster/core';

let count = 0;

/**
 * Stands for a transaction of PostgreSQL. Pass it as `transaction` to `schedule()` or `cancel()` on an engine in memory, and then end it.
 * That engine refuses a pool. It takes any other object for a transaction that commits at once, and warns of that.
 */
export class MemoryTransaction {
  /** @internal */
  readonly id = String(++count);
  private isOpen = true;
  private readonly endings: ((isCommitted: boolean) => void)[] = [];

  /** The calls take effect. */
  commit(): void {
    this.end(true);
  }

  /** The calls have no effect. */
  rollback(): void {
    this.end(false);
  }

  /** @internal */
  checkOpen(): void {
    if (!this.isOpen)
      throw new ClusterError(
        'CLUSTER_OPTIONS_INVALID',
        'transaction is not open, so nothing was written; await the call before the transaction has ended',
      );
  }

  /** @internal */
  atEnd(act: (isCommitted: boolean) => void): void {
    this.checkOpen();
    this.endings.push(act);
  }

  private end(isCommitted: boolean): void {
    this.isOpen = false;
    for (const act of this.endings.splice(0)) act(isCommitted);
  }
}
