/**
 * Keys and encoding of the records. A method has the key `cron:<job>` or `schedule:<handler>`. The record of a job has the key of its
 * method, and that of a schedule has `schedule:<handler>/<name>`.
 */
import {
  ClusterError,
  givenUpAt,
  type CronRecord,
  type JobRegister,
  type Register,
  type RegisterOperation,
} from '@nest-cluster/protocol';
import { StoreValue } from '../../codecs/store-value.js';
import { isRecord } from '../../support/unknown-value.js';
import { SCHEDULE_DATA_BYTES } from '../../options/defaults.js';

/** First parts of the keys. */
export const RECORD_SPACES = ['cron', 'schedule'] as const;
/** Large data comes on top of this. */
export const RECORD_BYTES_MAX = 65_536;
/** Data beyond this is large. It needs `scheduleDataBytesMax` and the index (Q16). */
export const DATA_BYTES_MAX = SCHEDULE_DATA_BYTES.usual;
export const LARGE_DATA_BYTES_MAX = SCHEDULE_DATA_BYTES.largest;

/** An encoded record. The node that has just written it may keep `record`, which saves it the decoding. */
export type StoredRecord = Pick<Register, 'value' | 'revision'> & { readonly record?: CronRecord };

/**
 * Makes the next record: null deletes it, and undefined leaves it. `isRunTooEarly`: a current run of the record has begun while the call
 * waited for the runner.
 */
export type Change = (
  record: CronRecord | undefined,
  isRunTooEarly?: boolean,
) => CronRecord | null | undefined;

/** A later version or another program has written this revision of a record. */
export class UnreadableRecord extends ClusterError {
  constructor(readonly revision: number) {
    super(
      'CLUSTER_ENTRY_UNREADABLE',
      'its format is unknown; update nest-cluster on this node, or delete it with cancel() outside a transaction',
    );
  }
}

export function keyOf(job: string): string {
  return `cron:${job}`;
}

export function handlerKeyOf(handler: string): string {
  return `schedule:${handler}`;
}

export function scheduleKeyOf(handler: string, name: string): string {
  return `${handlerKeyOf(handler)}/${name}`;
}

/** The pause of a handler is kept like the record of a job that has no ticks, so that an export has it. */
export function pauseKeyOf(method: string): string {
  return keyOf(`${method}/*`);
}

export function isScheduleKey(key: string): boolean {
  return key.startsWith('schedule:');
}

/** The key of the method that runs a record. */
export function methodKeyOf(key: string): string {
  return isScheduleKey(key) ? key.slice(0, key.indexOf('/')) : key;
}

/** What users see of a key: `<job>`, `<handler>` or `<handler>/<name>`. */
export function idOf(key: string): string {
  return key.slice(key.indexOf(':') + 1);
}

export function encoded(record: Partial<CronRecord>): string {
  return StoreValue.of(record, RECORD_BYTES_MAX + countLargeBytes(record)).text;
}

/** The size of a record's data if that is large, and otherwise 0. A run that has scheduled its own name keeps its former data too. */
export function countLargeBytes({ definition, renewedFrom }: Partial<CronRecord>): number {
  const [present, former] = [definition?.data.length ?? 0, renewedFrom?.data.length ?? 0];
  return Math.max(present, former) > DATA_BYTES_MAX ? present + former : 0;
}

/** Other changes of a schedule that has large data, such as its pause, are never refused. */
export function bringsLargeData(record: CronRecord, current: CronRecord | undefined): boolean {
  const { definition } = record;
  if (current === undefined) return countLargeBytes(record) > 0;
  return countLargeBytes({ definition }) > 0 && definition?.id !== current.definition?.id;
}

/** Throws if the value is no record. */
export function decoded(stored: StoredRecord | undefined): JobRegister | undefined {
  if (stored === undefined) return undefined;
  const record = stored.record ?? new StoreValue(stored.value).copy();
  if (!isCronRecord(record)) throw new UnreadableRecord(stored.revision);
  return { record, revision: stored.revision };
}

/** Writes or deletes the record if the register still has this revision; undefined: if it is absent. */
export function writeOf(
  key: string,
  record: object | null,
  revision: number | undefined,
  isUnique = true,
): RegisterOperation {
  const condition =
    revision === undefined ? { type: 'absent' as const } : { type: 'revision' as const, revision };
  if (record === null) return { type: 'delete', key, condition };
  return { type: 'write', key, value: encoded(record), ttlMs: 0, condition, waitMs: 0, isUnique };
}

export function isCronRecord(value: unknown): value is CronRecord {
  if (!isRecord(value)) return false;
  const { plan, upTo, run, last, history = [], definition = { data: '' } } = value;
  return (
    typeof plan === 'string' &&
    typeof upTo === 'number' &&
    typeof run === 'object' &&
    typeof last === 'object' &&
    Array.isArray(history) &&
    history.every(isRecord) &&
    isRecord(definition) &&
    typeof definition['data'] === 'string'
  );
}

/** The schedule waits or runs. */
export function isPending(record: CronRecord): boolean {
  return !record.isCancelled && givenUpAt(record) === undefined;
}

/** A copy of the data of a schedule. */
export function dataOf({ definition }: Pick<CronRecord, 'definition'>): unknown {
  return definition?.data ? new StoreValue(definition.data).copy() : undefined;
}
