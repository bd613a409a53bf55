/**
 * Decisions that report a missed or interrupted tick, and whose write has failed. It may still have taken effect, and then no node
 * decides the same again. So this node reports them once a record shows them (C4).
 */
import type { CronRecord, JobChange } from './cron-record.js';

interface Attempts {
  /** They all have this condition, so at most one takes effect. */
  readonly revision: number | undefined;
  readonly changes: JobChange[];
  /** Monotonic time of the last one. */
  readonly failedAt: number;
}

/** Most records, and most attempts for each. The first attempts of an outage are those that may have arrived. */
const RECORDS_MAX = 1_000;
const ATTEMPTS_MAX = 16;
/** For so many milliseconds, a copy with another revision may still be an older one. */
const LAG_MS = 10_000;

export class UnansweredReports {
  private readonly byName = new Map<string, Attempts>();

  get names(): Iterable<string> {
    return this.byName.keys();
  }

  noteFailure(name: string, revision: number | undefined, change: JobChange, mono: number): void {
    // The claim that follows an unused one reports the interruption anyway.
    if (!change.missed && (!change.interrupted || change.claim)) return;
    const known = this.byName.get(name);
    const changes = known && known.revision === revision ? known.changes : [];
    if (changes.length < ATTEMPTS_MAX) changes.push(change);
    this.byName.set(name, { revision, changes, failedAt: mono });
    const [oldest = name] = this.names;
    if (this.byName.size > RECORDS_MAX) this.byName.delete(oldest);
  }

  /** A later decision has taken effect, so the earlier ones no longer can. */
  forget(name: string): void {
    this.byName.delete(name);
  }

  /** Returns the decision that this record shows, once. */
  takeStored(
    name: string,
    register: { readonly record: CronRecord; readonly revision: number } | undefined,
    mono: number,
  ): JobChange | undefined {
    const known = this.byName.get(name);
    if (known === undefined || known.revision === register?.revision) return undefined;
    const stored = register && known.changes.find((change) => shows(register.record, change));
    if (stored || mono > known.failedAt + LAG_MS) this.forget(name);
    return stored;
  }
}

function shows(record: CronRecord, { claim, missed, interrupted, record: written }: JobChange): boolean {
  const { run, last, history = [] } = record;
  if (claim)
    return [run, ...history].some((each) => each?.node === claim.node && each.startedAt === claim.startedAt);
  // Another node may have dropped the same ticks. A second report does less harm than none.
  if (missed) return written !== null && record.missed >= written.missed && record.upTo >= written.upTo;
  const { scheduledAt, attempt } = interrupted ?? {};
  const latest = history.find((past) => past.scheduledAt === scheduledAt);
  if (run?.scheduledAt === scheduledAt || latest?.attempt !== attempt) return false;
  return (
    latest?.result === 'interrupted' &&
    (last?.scheduledAt !== scheduledAt || last?.endedAt === written?.last?.endedAt)
  );
}
