/** What a record keeps of the runs that have ended: its short history, its count of failures, and the result of its last tick. */
import type {
  CronEnd,
  CronPastRun,
  CronRecord,
  CronResult,
  StoredRun,
  JobPlan,
  RunEnd,
} from './cron-record.js';
import { isRecurring } from './states.js';
import { shortenMessage, shortenStack } from './stored-errors.js';

type End = Pick<RunEnd, 'endedAt'> & Partial<Pick<RunEnd, 'error' | 'stack'>>;

/** How many runs a record keeps, and how much of their errors. There may be thousands of schedules. */
const KEPT = {
  job: { runs: 20, chars: 500, stackChars: 2_000 },
  schedule: { runs: 3, chars: 200, stackChars: 400 },
};

/** The last runs, latest first. A record that 0.1 has stored has only `last`. */
export function historyOf({ history = [], last }: CronRecord): readonly CronPastRun[] {
  const [latest] = history;
  const isIncluded =
    last === null ||
    (latest !== undefined && latest.endedAt >= last.endedAt) ||
    history.some(({ scheduledAt, result }) => scheduledAt === last.scheduledAt && result === last.result);
  return isIncluded
    ? history
    : [{ ...last, startedAt: null, attempt: null }, ...history].slice(0, KEPT.job.runs);
}

/** Number of runs in a row that threw, or that were interrupted by a fault. */
export function failuresOf(record: CronRecord): number {
  const [latest] = historyOf(record);
  if (latest?.result === 'done') return 0;
  return (record.failures ?? 0) + Number(latest?.attempt === null);
}

export function withPastRun(
  record: CronRecord,
  { scheduledAt, startedAt, node, attempt }: StoredRun,
  how: CronResult | 'moved',
  { endedAt, error: message = null, stack }: End,
): CronRecord {
  const { runs, chars, stackChars } = record.definition ? KEPT.schedule : KEPT.job;
  const result = how === 'moved' ? 'interrupted' : how;
  const past = {
    scheduledAt,
    startedAt,
    endedAt,
    node,
    attempt,
    result,
    error: message && shortenMessage(message, chars),
    ...(stack && { stack: shortenStack(stack, stackChars) }),
  };
  const earlier = stack ? historyOf(record).map(({ stack: _older, ...rest }) => rest) : historyOf(record);
  const failures = how === 'done' ? 0 : failuresOf(record) + Number(how !== 'moved');
  return { ...record, failures, history: [past, ...earlier].slice(0, runs) };
}

/** Returns the record with the final result of its tick. */
export function withResult(
  { renewedFrom: _renewed, ...record }: CronRecord,
  { scheduledAt, node }: Pick<StoredRun, 'scheduledAt' | 'node'>,
  result: CronResult,
  { endedAt, error: message = null }: End,
): CronRecord {
  const succeededAt = result === 'done' ? endedAt : record.succeededAt;
  const error = message && record.definition ? shortenMessage(message, KEPT.schedule.chars) : message;
  return { ...record, run: null, last: { scheduledAt, endedAt, node, result, error }, succeededAt };
}

/** Ends a tick that an earlier attempt has completed. Null if the record is to be deleted. */
export function completeTick(
  record: CronRecord,
  { scheduledAt, isReplaced }: StoredRun,
  { node, endedAt }: Pick<CronEnd, 'node' | 'endedAt'>,
  plan: JobPlan | undefined,
): CronRecord | null {
  if (plan && !isRecurring(plan) && !isReplaced) return null;
  return withResult(record, { scheduledAt, node }, 'done', { endedAt });
}
