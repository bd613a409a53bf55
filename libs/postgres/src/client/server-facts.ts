/** Facts about the server that limit its guarantee. Every role may read them. */
import { monotonicMs } from '@nest-cluster/core/engine';
import type { Database } from './database.js';

/** Interval of reads, in milliseconds. */
const INTERVAL_MS = 60_000;

/**
 * Backups and subscribers of a publication also appear as receivers, but never take over. Without
 * `synchronous_standby_names`, commits wait for no standby.
 */
const FACTS = `select (current_setting('synchronous_standby_names') = '' and exists (
    select from pg_stat_replication as receiver
    where coalesce(application_name, '') !~ '^(pg_basebackup$|pg_receivewal$|barman_)' and not exists (
      select from pg_replication_slots where active_pid = receiver.pid and slot_type = 'logical')))::text as standby,
  current_setting('fsync') as fsync`;

export class ServerFacts {
  /**
   * The server has a standby that may lack the last commits. Also true if it is disconnected now, because it may still take
   * over.
   */
  hasLaggingStandby = false;
  /** Commits do not wait for the disk, whatever a transaction sets. */
  isFsyncOff = false;
  private era: string | undefined;
  private readAt = -Infinity;

  constructor(
    private readonly database: Pick<Database, 'query'>,
    /** Called when the server may have restarted, or another one has taken over. */
    private readonly reportNewEra?: () => void,
  ) {}

  /**
   * Reads them again after a while. Never rejects. Call it after another request, and not during one, so that it needs no
   * further connection. `era`: that of the leases, if the request has read it.
   */
  async refresh(era = this.era): Promise<void> {
    if (this.era !== undefined && era !== this.era) this.reportNewEra?.();
    this.era = era;
    if (monotonicMs() - this.readAt < INTERVAL_MS) return;
    this.readAt = monotonicMs();
    try {
      const [[standby, fsync] = []] = await this.database.query(FACTS);
      this.hasLaggingStandby ||= standby === 'true';
      this.isFsyncOff = fsync === 'off';
    } catch {
      // Repeated later.
    }
  }
}
