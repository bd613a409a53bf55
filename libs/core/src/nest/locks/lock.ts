/**
 * A lock that this node holds. It is renewed until it is released. If renewals fail, the signal aborts before another node can get
 * the lock (X1).
 */
import { ClusterError, type Instant } from '@nest-cluster/protocol';
import { messageOf } from '../../ports/unknown-value.js';
import type { Decisions } from '../coordination/decisions.js';
import { leaseSignal } from '../lease-signal.js';
import { settlesWithin } from '../with-timeout.js';
import type { Cancel, Runtime } from '../../ports/runtime.js';

/** Part of the time to live after which the lock is renewed. */
const RENEW_AT = 1 / 3;
/** Part of the time to live that is left when the signal aborts. */
const MARGIN = 1 / 10;
/** Time between attempts to release a lock, in milliseconds. */
const RETRY_MS = 100;
/** Maximum time that `release()` waits for a leader, in milliseconds. The attempts continue after it. */
const RELEASE_MS = 10_000;
/** Errors after which another attempt can succeed. */
const TEMPORARY: ReadonlySet<string> = new Set([
  'CLUSTER_NO_LEADER',
  'CLUSTER_QUORUM_UNAVAILABLE',
  'CLUSTER_BUSY',
]);

/** A held lock. */
export class Lock {
  /** Created when it is needed: most locks are released without it, and errors are slow to create. */
  private controller: AbortController | undefined;
  private reason:
    { readonly code: 'CLUSTER_LOCK_LOST' | 'CLUSTER_STOPPED'; readonly why: string } | undefined;
  private since: Instant;
  private timer: Cancel | undefined;
  private isOver = false;

  /** @internal */
  constructor(
    /** The locked key. */
    readonly key: string,
    /**
     * Fencing token. It is greater than those of all earlier holders of this key (X2). Pass it to the resources that the work
     * changes, so they can reject a smaller one.
     */
    readonly token: number,
    private readonly ttlMs: number,
    /** Clock readings before the request of the lock or of its last renewal. */
    since: Instant,
    private readonly decisions: Decisions,
    private readonly ended: (lock: Lock, isLost: boolean) => void,
  ) {
    this.since = since;
    this.schedule();
  }

  /** Aborts when the lock is released, or shortly before it is lost. */
  get signal(): AbortSignal {
    if (this.controller === undefined) {
      this.controller = new AbortController();
      leaseSignal(this.controller, () => {
        if (!this.isOver && !this.isHeld) this.lose('it was not renewed in time');
      });
      this.abortSignal();
    }
    return this.controller.signal;
  }

  /** True while no other node can have the lock. Compares the time to live with the clocks. */
  get isHeld(): boolean {
    const { mono, wall } = this.decisions.runtime.clocks();
    return !this.isOver && mono < this.since.mono + this.ttlMs && wall < this.since.wall + this.ttlMs;
  }

  /** Releases the lock. The next node in the queue gets it at once. Never rejects. */
  async release(): Promise<void> {
    if (this.isOver) return;
    const { decisions, token, ttlMs } = this;
    this.end(`the lock on ${this.key} was released`, false);
    const condition = { type: 'revision', revision: token } as const;
    const remove = () => decisions.execute({ type: 'delete', key: nameOf(this.key), condition });
    try {
      await remove();
    } catch {
      await settlesWithin(RELEASE_MS, persist(ttlMs, decisions.runtime, remove), this.decisions.runtime);
    }
  }

  /** @internal Aborts the signal, and keeps the lock until it is released. */
  abort(why: string): void {
    this.reason ??= { code: 'CLUSTER_STOPPED', why };
    this.abortSignal();
  }

  private schedule(): void {
    const waitMs = this.since.mono + this.ttlMs * RENEW_AT - this.decisions.runtime.mono();
    this.timer = this.decisions.runtime.background(waitMs, () => void this.renew());
  }

  private async renew(): Promise<void> {
    const before = this.decisions.runtime.clocks();
    const leftMs = this.since.mono + this.ttlMs * (1 - MARGIN) - before.mono;
    if (leftMs <= 0 || !this.isHeld) return this.lose('it was not renewed in time');
    const deadline = this.decisions.runtime.background(leftMs, () => this.lose('it was not renewed in time'));
    try {
      const operation = { type: 'renew', key: nameOf(this.key), revision: this.token } as const;
      const { type } = await this.decisions.execute(operation);
      if (type === 'conflict') return this.lose('its time to live has ended');
      this.since = before;
    } catch (error) {
      if (this.isOver) return;
      if (error instanceof ClusterError && error.code === 'CLUSTER_STOPPED')
        return this.lose(messageOf(error));
    } finally {
      deadline();
    }
    if (!this.isOver) this.schedule();
  }

  private lose(why: string): void {
    this.end(`the lock on ${this.key} was lost: ${why}`, true);
  }

  private end(why: string, isLost: boolean): void {
    if (this.isOver) return;
    this.isOver = true;
    this.timer?.();
    this.ended(this, isLost);
    this.reason ??= { code: 'CLUSTER_LOCK_LOST', why };
    this.abortSignal();
  }

  private abortSignal(): void {
    const { controller, reason } = this;
    if (reason !== undefined) controller?.abort(new ClusterError(reason.code, reason.why));
  }
}

/**
 * Repeats the call while there is no quorum, for the time to live of a lock. Otherwise a lock that no node holds would block its key for
 * that time. Never rejects.
 */
export async function persist(ttlMs: number, runtime: Runtime, call: () => Promise<unknown>): Promise<void> {
  for (const end = runtime.mono() + ttlMs; runtime.mono() < end;) {
    try {
      return void (await call());
    } catch (error) {
      if (!(error instanceof ClusterError) || !TEMPORARY.has(error.code)) return;
      await new Promise<void>((resolve) => runtime.background(RETRY_MS, resolve));
    }
  }
}

/** Name of the register of a lock. */
export function nameOf(key: string): string {
  return `lock:${key}`;
}

/** The error of calls that the end of this node interrupts. */
export function leaving(): ClusterError {
  return new ClusterError('CLUSTER_STOPPED', 'this node leaves the cluster');
}
