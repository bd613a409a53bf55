/**
 * The last long wait that the cluster has imposed on one method, or by a hold on all (C16). It must outlive the deploy that ends it, so it
 * is kept like the record of a job without ticks, which all releases export but do not list.
 */
import { emptyRecord, type CronRecord, type ImposedWait } from '@nest-cluster/protocol';
import { keyOf } from './keys-and-encoding.js';

export const ALL_METHODS = '*';

export function waitKeyOf(method: string): string {
  return keyOf(`wait:${method}/*`);
}

export function waitOf(record: CronRecord | undefined): ImposedWait | undefined {
  return record?.pausedAt === undefined ? undefined : { since: record.pausedAt, until: record.upTo };
}

export function recordOfWait({ since, until }: ImposedWait): CronRecord {
  return { ...emptyRecord({ expression: '', timeZone: 'UTC', schedule: null }, until), pausedAt: since };
}

export function readWaits(
  records: { readable(key: string): CronRecord | undefined },
  method: string,
): readonly ImposedWait[] {
  return [ALL_METHODS, method].flatMap((each) => waitOf(records.readable(waitKeyOf(each))) ?? []);
}
