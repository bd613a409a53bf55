/** Lists schedules for people. Of large data it keeps only the preview, because a page of it would not fit into the memory. */
import { inspect } from 'node:util';
import type { ClusterCrons, CronStatus, ScheduleQuery } from '@nest-cluster/core';
import type { JobStatus } from '@nest-cluster/core/internal';

const DATA_CHARS_MAX = 1_000;
/** The body of a mail must leave room for the fields after it. */
const STRING_CHARS_MAX = 200;
/** In the bound of a search or a count, so many bytes of large data count as one schedule. */
const BYTES_PER_WEIGHT = 8 * 1024;

export interface ScheduleSource extends Pick<ClusterCrons, 'handlers'> {
  listSchedules(query: ScheduleQuery & { readonly limit: number }): Promise<CronStatus[]>;
  /** Undefined stands for any handler. */
  hasLargeData?(handler: string | undefined): boolean;
}

class LargeData {
  constructor(
    readonly preview: string | null,
    readonly weight: number,
  ) {}
}

export function createScheduleSource(crons: ClusterCrons, status: JobStatus): ScheduleSource {
  return {
    handlers: () => crons.handlers(),
    hasLargeData: (handler) => status.hasLargeData(handler),
    listSchedules: (query) =>
      status.hasLargeData(query.handler)
        ? status.listAbridged(
            abridgeData,
            query.handler,
            query.failing ?? false,
            query.after ?? '',
            query.limit,
          )
        : crons.listSchedules(query),
  };
}

export function abridgeData(data: unknown, bytes: number): unknown {
  // A part of a text would keep the whole text in memory.
  return new LargeData(structuredClone(previewOf(data)), Math.ceil(bytes / BYTES_PER_WEIGHT));
}

/** Reading this schedule has cost as much as reading so many usual ones. */
export function weighSchedule({ data }: CronStatus): number {
  return data instanceof LargeData ? data.weight : 1;
}

export function previewOf(data: unknown): string | null {
  if (data === undefined) return null;
  if (data instanceof LargeData) return data.preview;
  const text = inspect(data, {
    breakLength: Infinity,
    maxArrayLength: 10,
    maxStringLength: STRING_CHARS_MAX,
  });
  return text.length > DATA_CHARS_MAX ? `${text.slice(0, DATA_CHARS_MAX)}…` : text;
}
