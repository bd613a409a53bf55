/**
 * Runs the disk of a node, through all its incarnations. One call is in flight; commits that arrive meanwhile form the next
 * transaction, in order.
 *
 *   state       next                  meaning
 *   loading     working, failed       before each incarnation
 *   working     failed                a commit is durable when it ends
 *   failed      rewriting             a call failed or took too long; the file is never written again (R5)
 *   rewriting   working, failed       the users write their whole state to a new file
 *   closed
 */
import { bucketOf, growingDelay } from '@nest-cluster/protocol';
import type {
  Disk,
  DiskBatch,
  DiskDone,
  DiskLoad,
  DiskRow,
  DiskRows,
  DiskTable,
} from '../../backend/disk.js';
import type { Cancel, Runtime } from '../../support/runtime.js';
import type { DiskHandle, DiskUser, DiskWriter } from '../../backend/disk-handle.js';

export type DiskState = 'loading' | 'working' | 'failed' | 'rewriting' | 'closed';

/** A write that takes longer counts as failed, in milliseconds. */
export const SYNC_MS_MAX = 10_000;
/** Pauses before a new file is tried, in milliseconds. */
const RETRY_MS = { first: 500, max: 8_000 };

interface Commit {
  readonly user: DiskUser;
  readonly batches: readonly DiskBatch[];
  readonly isWhole: boolean;
}

export class DiskDriver implements DiskHandle {
  state: DiskState = 'loading';
  /** Why the disk does not work. Set until a new file is complete. */
  failure: Error | undefined;
  readonly counters = { commits: 0, commitMs: 0, failures: 0 };
  private rows: Partial<DiskRows> = {};
  private readonly users = new Set<DiskUser>();
  /** Users whose state is not whole in the new file yet. */
  private incomplete = new Set<DiskUser>();
  private queue: Commit[] = [];
  /** `overdue`: counted as failed, but it has not ended, so no other call can begin. */
  private call: 'none' | 'scheduled' | 'running' | 'overdue' = 'none';
  private waiting: (() => void)[] = [];
  private isChecking = false;
  private isCheckDue = false;
  private failuresInRow = 0;
  private retries = 0;
  private cancelRetry: Cancel | undefined;

  /** `changed` is called when `failure` was set or cleared. */
  constructor(
    readonly disk: Disk,
    private readonly runtime: Pick<Runtime, 'after' | 'soon' | 'mono'>,
    private readonly changed: () => void = () => undefined,
  ) {}

  get hasDamagedFiles(): boolean {
    return this.disk.hasDamagedFiles === true;
  }

  /** The files are being checked, or the first new file after a failure is still to come. */
  get mayRecoverSoon(): boolean {
    return this.isChecking || this.failuresInRow === 1;
  }

  /** Detaches all users, stores what they have committed, and reads the rows for the next incarnation. */
  load(done: (result: DiskLoad) => void): void {
    this.detach();
    this.whenIdle(() => {
      if (this.state === 'closed') return done({ type: 'refused', error: new Error('the disk is closed') });
      this.state = 'loading';
      this.disk.load((result) => {
        if (result.type === 'loaded' && this.state === 'loading') {
          this.rows = result.rows;
          this.state = this.failure === undefined ? 'working' : 'failed';
        }
        done(result);
      }, bucketOf);
    });
  }

  /** Detaches all users, and replaces the file by an empty one. */
  discard(done: DiskDone): void {
    const { disk } = this;
    this.detach();
    this.whenIdle(() => disk.beginFile((error) => (error ? done(error) : disk.completeFile(done))));
  }

  takeRows(table: DiskTable): Iterable<DiskRow> {
    const { [table]: rows, ...others } = this.rows;
    if (rows === undefined) throw new Error(`the table ${table} is not loaded for this incarnation`);
    this.rows = others;
    return rows;
  }

  peekRows(table: DiskTable): readonly DiskRow[] {
    const rows = [...this.takeRows(table)];
    this.rows = { ...this.rows, [table]: rows };
    return rows;
  }

  attach(user: DiskUser): DiskWriter {
    this.users.add(user);
    if (this.state === 'failed') {
      this.runtime.soon(() => this.users.has(user) && this.state === 'failed' && user.failed());
      this.retryLater();
    }
    return {
      commit: (batches, isWhole = false) => {
        if (!this.users.has(user) || (this.state !== 'working' && this.state !== 'rewriting')) return;
        this.queue.push({ user, batches, isWhole });
        this.schedule();
      },
    };
  }

  /** The incarnation has ended. Its users are not called again, and a file that they began is never completed. */
  detach(): void {
    this.users.clear();
    this.cancelRetry?.();
    if (this.state !== 'rewriting') return;
    this.state = 'failed';
    this.queue = [];
  }

  /** An idle node must notice deleted files too, or its next start would be empty (R5). A commit makes the same check. */
  checkFiles(): void {
    if (this.disk.checkFiles === undefined || this.state !== 'working' || this.users.size === 0) return;
    this.isChecking = true;
    // A running call may have looked at the files before they were deleted, so the check follows it.
    if (this.call === 'none') this.runCheck();
    else this.isCheckDue = true;
  }

  /** Calls `act` when all commits have ended or failed; at once if there are none. */
  whenIdle(act: () => void): void {
    if (this.call === 'none' || this.call === 'overdue') act();
    else this.waiting.push(act);
  }

  /** Stores what was committed, and releases the files. */
  close(done: DiskDone): void {
    this.detach();
    this.whenIdle(() => {
      this.state = 'closed';
      this.disk.close(done);
    });
  }

  /** Waits for the end of the turn, so that commits with one cause share a sync. */
  private schedule(): void {
    if (this.call !== 'none') return;
    this.call = 'scheduled';
    this.runtime.soon(() => this.next());
  }

  private next(): void {
    this.call = 'none';
    if (this.state === 'rewriting' && this.incomplete.size === 0) this.completeFile();
    else if (this.isCheckDue) this.runCheck();
    else if (this.queue.length > 0) this.commit();
    else for (const act of this.waiting.splice(0)) act();
  }

  private runCheck(): void {
    this.isCheckDue = false;
    this.run(
      (done) => this.disk.checkFiles?.(done),
      () => (this.isChecking = this.isCheckDue),
    );
  }

  private commit(): void {
    const commits = this.queue.splice(0);
    const batches = commits.flatMap((commit) => commit.batches);
    const since = this.runtime.mono();
    this.run(
      (done) => this.disk.commit(batches, done),
      () => {
        this.counters.commits++;
        this.counters.commitMs += this.runtime.mono() - since;
        for (const { user, isWhole } of commits) {
          if (isWhole) this.incomplete.delete(user);
          if (this.users.has(user)) user.persisted();
        }
      },
    );
  }

  private beginFile(): void {
    if (this.call !== 'none') return this.retryLater();
    this.run(
      (done) => this.disk.beginFile(done),
      () => {
        if (this.users.size === 0) return;
        this.state = 'rewriting';
        this.incomplete = new Set(this.users);
        for (const user of this.users) user.rewrite();
      },
    );
  }

  private completeFile(): void {
    this.run(
      (done) => this.disk.completeFile(done),
      () => {
        this.state = 'working';
        this.failure = undefined;
        this.failuresInRow = 0;
        this.retries = 0;
        for (const user of this.users) user.recovered();
        this.changed();
      },
    );
  }

  private run(begin: (done: DiskDone) => void, succeeded: () => void): void {
    this.call = 'running';
    // After a pause of this thread, the answer may be waiting to be read.
    let cancel = this.runtime.after(SYNC_MS_MAX, () => {
      cancel = this.runtime.soon(() => {
        this.call = 'overdue';
        this.fail(new Error(`a write has not ended after ${SYNC_MS_MAX / 1000} s`));
        for (const act of this.waiting.splice(0)) act();
      });
    });
    begin((error) => {
      cancel();
      if (this.call === 'overdue') return void (this.call = 'none');
      if (error === undefined) succeeded();
      else this.fail(error);
      this.next();
    });
  }

  private fail(error: Error): void {
    const wasFailed = this.state === 'failed';
    if (this.failure === undefined) this.counters.failures++;
    this.state = 'failed';
    this.failure = error;
    this.failuresInRow++;
    this.isChecking = false;
    this.isCheckDue = false;
    this.queue = [];
    if (!wasFailed) for (const user of this.users) user.failed();
    this.retryLater();
    this.changed();
  }

  private retryLater(): void {
    this.cancelRetry?.();
    if (this.users.size === 0) return;
    this.cancelRetry = this.runtime.after(growingDelay(RETRY_MS.first, this.retries, RETRY_MS.max), () => {
      this.retries++;
      this.beginFile();
    });
  }
}
