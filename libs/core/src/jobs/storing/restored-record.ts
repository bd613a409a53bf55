/** What an import makes of a saved record and the one that the cluster has (R10). */
import { dropTicks, ticksBetween, isClaimed, type CronRecord } from '@nest-cluster/protocol';
import type { Existing } from '../../store/backup/backup-options.js';
import { readFormerInstants } from '../timing/recurrence.js';

/**
 * Returns the record to write, or undefined if the current one stays. A run in this cluster goes on, and a tick that it has claimed is not
 * claimed again (C2).
 */
export function restoreRecord(
  current: CronRecord | undefined,
  saved: CronRecord,
  existing: Existing,
  now: number,
): CronRecord | undefined {
  if (current === undefined) return saved;
  const { run, last, askedAt, isPaused, definition, isCancelled } = current;
  const token = Math.max(current.token ?? 0, saved.token ?? 0);
  if (isInUse(current) && existing === 'keep') {
    // A frequent job runs before anyone can import its pause.
    const kept = addPendingTicks(
      saved.isPaused && !isPaused ? { ...current, isPaused: true } : current,
      saved,
    );
    return kept === current ? undefined : kept;
  }
  const hasBegun = (run ?? last ?? askedAt) !== null;
  const isOtherSchedule =
    definition !== undefined && (current.plan !== saved.plan || definition.at !== saved.definition?.at);
  if (isCancelled || isOtherSchedule)
    return {
      ...saved,
      token,
      run: isClaimed(run) ? { ...run, isReplaced: true, ...(isCancelled && { isCancelled }) } : saved.run,
    };
  if (!hasBegun || ((run ?? askedAt) === null && saved.upTo > current.upTo)) return { ...saved, token };
  const merged = {
    ...current,
    ...(saved.definition && { definition: saved.definition }),
    token,
    isPaused: saved.isPaused,
    // Ticks during a pause do not run later.
    upTo: Math.max(current.upTo, saved.upTo, isPaused ? now : 0),
  };
  return addPendingTicks(merged, saved);
}

/**
 * A record that was made after the export knows nothing of the ticks before it. If it has claimed none yet, it goes back to the saved
 * position. Otherwise they are reported, because a position cannot describe a gap. Its beginning moves back, so a second import adds nothing.
 */
function addPendingTicks(record: CronRecord, saved: CronRecord): CronRecord {
  const { createdAt = -Infinity } = record;
  if (createdAt <= saved.upTo || createdAt === saved.createdAt) return record;
  if (record.definition && (record.plan !== saved.plan || record.definition.data !== saved.definition?.data))
    return record;
  const { run, upTo, nextAt = null, unreported, disabledAt = Infinity } = saved;
  let joined: CronRecord = {
    ...record,
    createdAt: upTo,
    run: record.run ?? run,
    askedAt: record.askedAt ?? saved.askedAt,
  };
  if (unreported) joined = dropTicks(joined, unreported);
  // A record holds only one run.
  if (record.run && run) joined = dropTicks(joined, { count: 1, since: run.scheduledAt });
  if (record.upTo === createdAt && record.plan === saved.plan && disabledAt === Infinity)
    return { ...joined, upTo, nextAt };
  const instants = saved.isPaused ? undefined : readFormerInstants(saved);
  return instants ? dropTicks(joined, ticksBetween(instants, upTo, Math.min(createdAt, disabledAt))) : joined;
}

/** False for a cancelled record, and for the empty one that each job gets as soon as the application starts. */
export function isInUse({ run, last, askedAt, isPaused, definition, isCancelled }: CronRecord): boolean {
  return !isCancelled && ((run ?? last ?? askedAt) !== null || isPaused || definition !== undefined);
}
