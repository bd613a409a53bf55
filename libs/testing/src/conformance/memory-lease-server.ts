/**
 * A `LeaseServer` in the memory of one process, which can fail like a real one. For tests, and as an example.
 */
import type { LeaseChange, LeaseRecord, LeaseRegister, LeaseServer, LeaseState } from '@nest-cluster/core';

interface Stored {
  readonly lease: LeaseRecord | null;
  /** Number of writes so far. */
  readonly version: number;
}

const EMPTY: Stored = { lease: null, version: 0 };

/** Keeps leases in the memory of one process. Use it with `registerLease()`. */
export class MemoryLeaseServer implements LeaseServer {
  /** While false, all calls fail. */
  isAvailable = true;
  private readonly registers = new Map<string, MemoryLeaseRegister>();
  private fails = 0;

  constructor(/** Duration of a lease, in milliseconds. Default 1,000. */ readonly leaseMs = 1_000) {}

  /** Identifies the server that answers. */
  get era(): string {
    return `server ${this.fails}`;
  }

  /** The register of this election, or of the cluster's leader. The same one at each call. */
  register(election = ''): MemoryLeaseRegister {
    return this.registers.getOrInsertComputed(election, () => new MemoryLeaseRegister(this));
  }

  /**
   * From now on, the standby server receives no writes. Returns a function that makes it take over, so all
   * later writes are lost.
   */
  cutReplica(): () => void {
    const known = new Map(Array.from(this.registers.values(), (register) => [register, register.stored]));
    return () => {
      this.fails++;
      for (const register of this.registers.values()) register.stored = known.get(register) ?? EMPTY;
    };
  }
}

/** One record of a `MemoryLeaseServer`. */
export class MemoryLeaseRegister implements LeaseRegister {
  /** For the log. */
  readonly subject = 'the lease in memory';
  /** @internal */
  stored = EMPTY;
  private readonly watchers = new Set<(lease: LeaseRecord | null) => void>();

  constructor(private readonly server: Pick<MemoryLeaseServer, 'era' | 'isAvailable'>) {}

  /** Returns the current content. */
  async read(): Promise<LeaseState> {
    this.check();
    return this.state();
  }

  /** Replaces the record if it has not changed. */
  async write(change: LeaseChange): Promise<LeaseRecord | 'conflict'> {
    this.check();
    return this.replace(change);
  }

  /** Reports all changes until the signal aborts. */
  async watch(changed: (lease: LeaseRecord | null) => void, signal: AbortSignal): Promise<void> {
    this.watchers.add(changed);
    await new Promise((resolve) => signal.addEventListener('abort', resolve, { once: true }));
    this.watchers.delete(changed);
  }

  /** The current content. */
  state(): LeaseState {
    return { lease: this.stored.lease, era: this.server.era };
  }

  /** Replaces the record as `write` does, at once. */
  replace({ base, ...change }: LeaseChange): LeaseRecord | 'conflict' {
    if (change.era !== this.server.era || base?.version !== this.stored.lease?.version) return 'conflict';
    const renewal = `${change.era} ${this.stored.version}`;
    return this.put({ ...change, isGivenBack: change.holder === null, renewal });
  }

  /** Changes some fields, as another program might do. No-op without a record. */
  edit(fields: Partial<LeaseRecord>): void {
    if (this.stored.lease) this.put({ ...this.stored.lease, ...fields });
  }

  /** Deletes the record. */
  remove(): void {
    this.store(null);
  }

  private check(): void {
    if (!this.server.isAvailable) throw new Error('the server is not available');
  }

  private put(record: Omit<LeaseRecord, 'version'>): LeaseRecord {
    const lease = { ...record, version: String(this.stored.version + 1) };
    this.store(lease);
    return lease;
  }

  private store(lease: LeaseRecord | null): void {
    this.stored = { lease, version: this.stored.version + 1 };
    for (const changed of this.watchers) changed(lease);
  }
}
