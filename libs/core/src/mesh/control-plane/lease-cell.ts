/**
 * Memory shared by the control loop and the main thread: the end of this node's lease, its token, and the
 * last heartbeat of the main thread. `isLeader()` reads this memory and the clocks, and sends no message (L2).
 *
 * Times are whole microseconds, because only integers are loaded without tearing. They are rounded down, so
 * rounding never makes a lease longer (L1).
 */
import type { Lease } from '@nest-cluster/protocol';
import { NODE_RUNTIME, type Runtime } from '../../support/runtime.js';

const UNTIL = 0;
const WALL_UNTIL = 1;
const TOKEN = 2;
const BEATS_OFFSET = 24;
const BEAT = 0;
/** The low 32 bits of the token. Comparing them is faster than loading the whole token. */
const TAG = 1;
const BYTES = 32;
const MICROS_PER_MS = 1_000;

export class LeaseCell {
  private readonly lease: BigInt64Array;
  private readonly beats: Int32Array;

  constructor(
    readonly memory: SharedArrayBuffer = new SharedArrayBuffer(BYTES),
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {
    this.lease = new BigInt64Array(memory, 0, 3);
    this.beats = new Int32Array(memory, BEATS_OFFSET, 2);
  }

  /**
   * For a new token, the old deadline is cleared first, so no reader combines it with the new token. Within a
   * term, every deadline that a reader may see is valid.
   */
  set({ until, wallUntil, token }: Lease): void {
    const named = BigInt(token);
    if (Atomics.load(this.lease, TOKEN) !== named) {
      Atomics.store(this.lease, UNTIL, 0n);
      Atomics.store(this.lease, TOKEN, named);
      Atomics.store(this.beats, TAG, token | 0);
    }
    Atomics.store(this.lease, WALL_UNTIL, micros(wallUntil));
    Atomics.store(this.lease, UNTIL, micros(until));
  }

  clear(): void {
    Atomics.store(this.lease, UNTIL, 0n);
  }

  /**
   * End of this node's lease in `monotonicMs()`; 0 when it does not lead, when the lease has ended by the
   * wall clock, or when the term has another token. The token is read after the deadline, so both belong to
   * the same term.
   */
  until(token?: number): number {
    const until = Number(Atomics.load(this.lease, UNTIL));
    if (until === 0) return 0;
    if (token !== undefined && Atomics.load(this.beats, TAG) !== (token | 0)) return 0;
    const wallUntil = Number(Atomics.load(this.lease, WALL_UNTIL));
    return this.runtime.wall() * MICROS_PER_MS < wallUntil ? until / MICROS_PER_MS : 0;
  }

  /** Token of the current term; 0 when there is none. */
  token(): number {
    return this.until() === 0 ? 0 : Number(Atomics.load(this.lease, TOKEN));
  }

  /** Heartbeat: the main thread makes progress (L8, M4). */
  heartbeat(mono: number): void {
    Atomics.store(this.beats, BEAT, mono | 0);
  }

  /** Time since the last heartbeat, in milliseconds. Only the low 32 bits of the times are compared. */
  sinceHeartbeat(mono: number): number {
    return Math.max(0, ((mono | 0) - Atomics.load(this.beats, BEAT)) | 0);
  }
}

function micros(ms: number): bigint {
  return BigInt(Math.max(0, Math.floor(ms * MICROS_PER_MS)));
}
