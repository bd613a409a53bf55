/** Finds schedules with a bounded amount of work, because there may be millions. */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import type { CronStatus } from '@nest-cluster/core';
import { weighSchedule, type ScheduleSource } from './schedule-previews.js';

export interface ScheduleSearch {
  readonly handler: string | undefined;
  readonly failing: boolean;
  readonly prefix: string;
  readonly after: string | undefined;
  readonly limit: number;
  /** A condition that no index knows. */
  readonly matches: ((schedule: CronStatus) => boolean) | undefined;
}

export interface FoundSchedules {
  readonly schedules: readonly CronStatus[];
  /** The id after which the search continues; undefined at the end. */
  readonly last: string | undefined;
}

/** A condition looks at so many schedules in one turn of the event loop. */
export const SCANNED_AT_ONCE = 500;
/** A search ends once it has looked at more. Without the index, that is all of them. */
export const SCANNED_MAX = 10_000;

export async function findSchedules(
  crons: Pick<ScheduleSource, 'listSchedules'>,
  { handler, failing, prefix, after: from, limit, matches }: ScheduleSearch,
): Promise<FoundSchedules> {
  const size = matches ? SCANNED_AT_ONCE : limit + 1;
  const found: CronStatus[] = [];
  let after = from ?? idBefore(prefix);
  for (let scanned = 0; ;) {
    const page = await crons.listSchedules({ handler, failing, after, limit: size });
    found.push(...page.filter((each) => each.id.startsWith(prefix) && (matches?.(each) ?? true)));
    if (found.length > limit) return { schedules: found.slice(0, limit), last: found[limit - 1]?.id };
    after = page.at(-1)?.id ?? '';
    if (page.length < size || (after > prefix && !after.startsWith(prefix)))
      return { schedules: found, last: undefined };
    for (const each of page) scanned += weighSchedule(each);
    if (scanned > SCANNED_MAX) return { schedules: found, last: after };
    await yieldToLoop();
  }
}

/** A text that sorts shortly before all ids with this prefix. */
function idBefore(prefix: string): string {
  return prefix.replace(/.$/su, (last) => {
    const code = last.codePointAt(0) ?? 0;
    return code > 1 ? `${String.fromCodePoint(code - 1)}\uffff` : '';
  });
}
