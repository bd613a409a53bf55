/**
 * The leader of the cluster deletes the records of elections that have no candidate (L18). A candidate would renew or take its
 * record, so one that stays the same between two rounds has none. A wrong guess is safe: candidates wait a whole lease for a
 * missing record (L1), and their tokens exceed those of all deleted ones (L3).
 */
import { leaseTiming, TOKEN_LIMIT, type LeaseRecord } from '@nest-cluster/protocol';
import type { ElectionRecords } from '../backend/lease-register.js';
import { pause, type BackgroundRuntime } from '../support/runtime.js';
import { TextLogger } from '../telemetry/text-logger.js';
import { FORGOTTEN, GATE, type NamedLeases } from './named-leases.js';
import { requestInTime } from './request-in-time.js';
import { RequestLog } from './request-log.js';

/** Time between two rounds, in milliseconds. It is at least three leases. */
const ROUND_MS = 300_000;
const NAMES_MAX = 50_000;
/** Number of records that are read at a time. */
const READS_MAX = 32;

export class ElectionSweep {
  private readonly closing = new AbortController();
  private readonly log = new RequestLog(
    new TextLogger('ClusterLeadership'),
    'elections without a candidate',
    {
      sweep: 'be deleted',
    },
  );
  /** The versions of the last round, by name. */
  private versions = new Map<string, string>();

  constructor(
    private readonly leases: NamedLeases,
    private readonly records: ElectionRecords,
    private readonly runtime: BackgroundRuntime,
  ) {}

  async run(isLeader: () => boolean): Promise<void> {
    const { signal } = this.closing;
    while (!signal.aborted) {
      await pause(Math.max(ROUND_MS, 3 * this.leases.server.leaseMs), signal, this.runtime);
      try {
        if (!isLeader()) this.versions.clear();
        else await this.forget(await this.findUnchanged());
        this.log.succeeded('sweep');
      } catch (error) {
        if (!signal.aborted) this.log.failed('sweep', error);
      }
    }
  }

  stop(): void {
    this.closing.abort();
  }

  private async findUnchanged(): Promise<ReadonlyMap<string, LeaseRecord>> {
    const listed = await this.request((signal) => this.records.list(NAMES_MAX, signal));
    const names = listed.filter((name) => name !== FORGOTTEN && name !== GATE);
    const versions = new Map<string, string>();
    const unchanged = new Map<string, LeaseRecord>();
    const compare = async (name: string): Promise<void> => {
      const { lease } = await this.request(this.leases.openRecord(name).read);
      // A spent token would stop all later elections.
      if (lease === null || lease.token + 1 >= TOKEN_LIMIT) return;
      versions.set(name, lease.version);
      if (this.versions.get(name) === lease.version) unchanged.set(name, lease);
    };
    // A record that cannot be read stays.
    while (names.length > 0) await Promise.allSettled(names.splice(0, READS_MAX).map(compare));
    this.versions = versions;
    return unchanged;
  }

  private async forget(unused: ReadonlyMap<string, LeaseRecord>): Promise<void> {
    if (unused.size === 0) return;
    const floor = this.leases.openRecord(FORGOTTEN);
    const { lease: base, era } = await this.request(floor.read);
    const token = unused.values().reduce((most, each) => Math.max(most, each.token), base?.token ?? 0);
    const change = { base, era, holder: null, token, durationMs: 0 };
    if ((await this.request((signal) => floor.write(change, signal))) === 'conflict') return;
    for (const [name, lease] of unused)
      await this.request((signal) => this.records.remove(name, lease, signal));
  }

  private async request<Answer>(send: (signal: AbortSignal) => Promise<Answer>): Promise<Answer> {
    this.closing.signal.throwIfAborted();
    return requestInTime(send, leaseTiming(this.leases.server.leaseMs).requestTimeoutMs, this.runtime);
  }
}
