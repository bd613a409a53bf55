/**
 * How the writes of locks reach the disk. Each write locks the head until its commit has ended, so slow commits would take turns among all
 * nodes. A write then commits without waiting, and a second statement waits for the disk while the head is free.
 */
import type { StoreEngineWrite } from '@nest-cluster/core';
import { monotonicMs } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import type { EntryTable, Written } from './entry-table.js';

/**
 * A commit is slow if it waits for so many milliseconds, and for longer than the further statement takes. A node changes its way after so
 * many commits in a row, because a busy machine makes single ones slow, and one that joins the wait of another node ends early.
 */
const SLOW = { commits: 3, ms: 5 };
/** The shortest round trip counts for so much more with each statement, because the server may have moved. */
const DRIFT = 1.01;

export class LockCommits {
  private roundTripMs = Infinity;
  private isSlow = false;
  /** The number of the last commits that contradict `isSlow`. */
  private contrary = 0;

  constructor(
    private readonly table: EntryTable,
    private readonly database: Pick<Database, 'withSession'>,
  ) {}

  /** Resolves when the writes are on the disk, unless all of them may be lost. */
  async write(writes: readonly StoreEngineWrite[]): Promise<Written> {
    const { table, database } = this;
    const isDurable = writes.some(({ mayBeLost }) => !mayBeLost);
    if (!isDurable || !this.isSlow || !database.withSession) return this.commit(writes, isDurable);
    // A session ends with a crash, so the second statement cannot reach a server that has lost the first. A pooler could lead it there.
    return database.withSession(async (session) => {
      const written = await this.commit(writes, session.isPooled, session);
      const [key] = written.revisions.keys();
      if (key !== undefined && !session.isPooled) {
        const since = monotonicMs();
        await table.awaitDisk(key, session);
        this.noteStatement(since, true);
      }
      return written;
    });
  }

  /** A statement that began at this monotonic time has ended. */
  noteStatement(since: number, hasWaitedForDisk = false): void {
    const ms = monotonicMs() - since;
    this.roundTripMs = Math.min(ms, this.roundTripMs * DRIFT);
    if (!hasWaitedForDisk) return;
    const wasSlow = ms > 2 * this.roundTripMs + SLOW.ms;
    this.contrary = wasSlow === this.isSlow ? 0 : this.contrary + 1;
    if (this.contrary === SLOW.commits) [this.isSlow, this.contrary] = [wasSlow, 0];
  }

  private async commit(
    writes: readonly StoreEngineWrite[],
    isDurable: boolean,
    session?: Pick<Database, 'query'>,
  ): Promise<Written> {
    const since = monotonicMs();
    const written = await this.table.writeLocks(writes, isDurable, session);
    this.noteStatement(since, isDurable && written.revisions.size > 0);
    return written;
  }
}
