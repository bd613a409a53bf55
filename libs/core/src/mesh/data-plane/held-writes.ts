/**
 * Writes that wait for a quorum before the replica gets them (S15). A write that the replica has applied spreads whenever the nodes meet
 * again, even after its caller got an error. One that ends here has left no trace.
 */
import { ClusterError, Fifo, type StoreOptions } from '@nest-cluster/protocol';
import type { Cancel, Runtime } from '../../support/runtime.js';

/** Interval at which waiting writes look for the quorum, in milliseconds. */
const CHECK_MS = 10;
const BYTES_MAX = 64 * 1024 * 1024;

export interface HeldWrite {
  /** Undefined for a `clear`. */
  readonly key: string | undefined;
  readonly bytes: number;
  readonly lacksQuorum: () => boolean;
  /** Gives the write to the replica, or throws. `later`: a write that has replaced this one, and that it must not undo. */
  readonly send: (later: Promise<void> | undefined) => Promise<void>;
}

/** The waiting writes of one key since the last write that passed them. */
interface Group {
  writes: number;
  later?: Promise<void>;
}

interface Waiting extends HeldWrite {
  readonly group: Group;
  /** Monotonic time. */
  readonly until: number;
  readonly resolve: (sent: Promise<void>) => void;
  readonly reject: (error: unknown) => void;
}

export class HeldWrites {
  private readonly line = new Fifo<Waiting>();
  private readonly groups = new Map<string | undefined, Group>();
  private bytes = 0;
  private timer: Cancel | undefined;

  constructor(
    private readonly options: StoreOptions,
    private readonly runtime: Runtime,
  ) {}

  get size(): number {
    return this.line.size;
  }

  get isFull(): boolean {
    return this.size >= this.options.writesMax || this.bytes >= BYTES_MAX;
  }

  hold(write: HeldWrite): Promise<void> {
    const { options, runtime } = this;
    const group = this.groups.get(write.key) ?? { writes: 0 };
    this.groups.set(write.key, group);
    group.writes++;
    this.bytes += write.bytes;
    this.timer ??= runtime.every(CHECK_MS, () => this.review());
    const until = runtime.mono() + options.writeTimeoutMs;
    return new Promise((resolve, reject) => this.line.push({ ...write, group, until, resolve, reject }));
  }

  /** A write that needs no quorum has passed the waiting ones. `key` is undefined for a `clear`. */
  notePassing(key: string | undefined, written: Promise<void>): void {
    for (const each of key === undefined ? this.groups.keys() : [key]) {
      const group = this.groups.get(each);
      if (group !== undefined) group.later = written;
      this.groups.delete(each);
    }
  }

  rejectAll(error: ClusterError): void {
    while (this.line.first !== undefined) this.take(this.line.first).reject(error);
  }

  private review(): void {
    const { line, options, runtime } = this;
    for (let { first } = line; first !== undefined; { first } = line) {
      const isLate = first.until <= runtime.mono();
      if (!isLate && first.lacksQuorum()) return;
      const { send, group, resolve, reject } = this.take(first);
      try {
        if (isLate) reject(lackOfQuorum(options.writeTimeoutMs));
        else resolve(send(group.later));
      } catch (error) {
        reject(error);
      }
    }
  }

  private take(first: Waiting): Waiting {
    const { key, group, bytes } = first;
    this.line.shift();
    this.bytes -= bytes;
    if (--group.writes === 0 && this.groups.get(key) === group) this.groups.delete(key);
    if (this.size === 0) {
      this.timer?.();
      this.timer = undefined;
    }
    return first;
  }
}

function lackOfQuorum(waitedMs: number): ClusterError {
  return new ClusterError(
    'CLUSTER_QUORUM_UNAVAILABLE',
    `this node has reached no quorum for ${waitedMs} ms; nothing was written`,
  );
}
