/** Finds schedules with a bounded amount of work, because there may be millions. */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import type { CronStatus } from '@nest-cluster/core';
import { weighSchedule, type ScheduleSource } from './schedule-previews.js';
import { compareTexts } from '../compare-texts.js';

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

/** Handlers that are asked at once. */
const HANDLERS_AT_ONCE = 8;

/** The beginnings of all ids that can stand for this name, in their order. An id is `handler/name`, and a name may have slashes too. */
export function listIdsOf(name: string, handlers: readonly string[]): string[] {
  const ids = handlers.flatMap((handler) =>
    name.startsWith(`${handler}/`) ? [name, `${handler}/${name}`] : `${handler}/${name}`,
  );
  return ids.sort(compareTexts);
}

/** Asks the index once for each of the sorted `starts`, so the work does not grow with the schedules. `isWhole`: no longer id counts. */
export async function findByStarts(
  crons: Pick<ScheduleSource, 'listSchedules'>,
  search: ScheduleSearch,
  starts: readonly string[],
  isWhole: boolean,
): Promise<FoundSchedules> {
  const { after = '', limit, prefix: wanted, matches } = search;
  const open = starts.filter(
    (start, at) =>
      (start > after || after.startsWith(start)) &&
      (isWhole || at === 0 || !start.startsWith(starts[at - 1] ?? '')),
  );
  const findPart = async (prefix: string): Promise<FoundSchedules> => {
    const part = {
      ...search,
      handler: prefix.split('/', 1)[0],
      prefix,
      after: after >= prefix ? after : undefined,
    };
    if (!isWhole) return findSchedules(crons, part);
    const { schedules } = await findSchedules(crons, { ...part, limit: 1, matches: undefined });
    return {
      schedules: schedules.filter((each) => each.id === prefix && (matches?.(each) ?? true)),
      last: undefined,
    };
  };
  const found: CronStatus[] = [];
  for (let at = 0; at < open.length; at += HANDLERS_AT_ONCE)
    for (const { schedules, last } of await Promise.all(
      open.slice(at, at + HANDLERS_AT_ONCE).map(findPart),
    )) {
      found.push(...schedules.filter(({ id }) => id.startsWith(wanted)));
      if (found.length > limit) return { schedules: found.slice(0, limit), last: found[limit - 1]?.id };
      if (last !== undefined) return { schedules: found, last };
    }
  return { schedules: found, last: undefined };
}

/** A text that sorts shortly before all ids with this prefix. */
function idBefore(prefix: string): string {
  return prefix.replace(/.$/su, (last) => {
    const code = last.codePointAt(0) ?? 0;
    return code > 1 ? `${String.fromCodePoint(code - 1)}\uffff` : '';
  });
}
