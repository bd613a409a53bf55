/**
 * Admits the application's calls by the memory that they take while they wait (S17). Releases, renewals and the records of jobs do not
 * pass here. Each kind keeps a share, so a flood of one kind refuses only that kind.
 */
import { ClusterError } from '@nest-cluster/protocol';
import { usableBytes } from '../support/memory.js';
import type { DataKind } from '../backend/store-provider.js';
import type { SharedLimits } from '../node/warnings/shared-limits.js';

export type CallKind =
  DataKind | 'conditional' | 'update' | 'read' | 'delete' | 'lock' | 'permit' | 'turn' | 'schedule';

/** Parts of the usable memory: for all kinds together, and for one kind whatever the others take. */
const SHARES = { all: 1 / 4, own: 1 / 256 };
/** The promises, timers and messages of a waiting call, without its value. */
const CALL_BYTES = 4_096;

/** The kinds that are refused with `CLUSTER_BUSY`, and what the error calls them. */
const DECIDED: Partial<Record<CallKind, string>> = {
  conditional: 'conditional writes',
  update: 'updates',
  read: 'reads',
  lock: 'calls for locks',
  permit: 'calls for permits',
  turn: 'calls for rate limits',
  schedule: 'calls for schedules',
};

export class CallBudget {
  private readonly loads = new Map<CallKind, number>();
  /** The kinds that were refused since a call has last ended. */
  private readonly full = new Set<CallKind>();
  private total = 0;

  constructor(
    private readonly limits: Pick<SharedLimits, 'refused'>,
    private readonly heapBytes = usableBytes(),
  ) {}

  get hasRefused(): boolean {
    return this.full.size > 0;
  }

  /** Throws if this kind has had no room a moment ago. That saves the encoding of each value of a flood. */
  checkRoom(kind: CallKind): void {
    if (this.full.has(kind)) throw this.refuse(kind);
  }

  /**
   * Makes the call, and counts it until it settles. Throws if there is no room. The stack of an error keeps the closures that were running,
   * and what they refer to. So the caller must not be a closure that has the value.
   */
  admit<Result>(kind: CallKind, valueBytes: number, call: () => Promise<Result>): Promise<Result> {
    const bytes = CALL_BYTES + valueBytes;
    const load = this.loads.get(kind) ?? 0;
    const { heapBytes } = this;
    if (load > 0 && load + bytes > SHARES.own * heapBytes && this.total + bytes > SHARES.all * heapBytes)
      throw this.refuse(kind);
    const result = call();
    this.count(kind, bytes);
    return result.then(
      (value) => {
        this.count(kind, -bytes);
        return value;
      },
      (error: unknown) => {
        this.count(kind, -bytes);
        throw error;
      },
    );
  }

  private count(kind: CallKind, bytes: number): void {
    this.loads.set(kind, (this.loads.get(kind) ?? 0) + bytes);
    this.total += bytes;
    if (bytes < 0 && this.hasRefused) this.full.clear();
  }

  private refuse(kind: CallKind): ClusterError {
    const decided = DECIDED[kind];
    this.full.add(kind);
    // Caches and the throttler go on without the write, and report that themselves.
    if (kind !== 'cache' && kind !== 'throttler') this.limits.refused(decided ? 'registers' : 'writes');
    return new ClusterError(
      decided ? 'CLUSTER_BUSY' : 'CLUSTER_STORE_BUSY',
      `too many ${decided ?? 'writes'} wait for the memory of this node; nothing was written. Start fewer at once, or give the node a larger heap`,
    );
  }
}
