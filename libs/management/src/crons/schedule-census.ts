/** Counts the schedules in each state. No index knows these states, so the work has a bound, however many pages are open. */
import { setImmediate as yieldToLoop } from 'node:timers/promises';
import { findCronState, type Runtime } from '@nest-cluster/core/internal';
import { weighSchedule, type ScheduleSource } from './schedule-previews.js';
import { SCANNED_AT_ONCE, SCANNED_MAX } from './schedule-search.js';
import type { ScheduleCountsResponse } from '../openapi/response-types.js';

/** The count of more schedules than this is used again, for one millisecond per schedule that it has read. */
const FRESH_MAX = 1_000;
const NONE = {
  scheduled: 0,
  running: 0,
  retrying: 0,
  failed: 0,
  blocked: 0,
  paused: 0,
  stopped: 0,
  disabled: 0,
};

export class ScheduleCensus {
  /** By handler; undefined stands for all. */
  private readonly recent = new Map<string | undefined, Promise<ScheduleCountsResponse>>();

  constructor(
    private readonly crons: ScheduleSource,
    private readonly runtime: Pick<Runtime, 'background'>,
  ) {}

  countSchedules(handler: string | undefined): Promise<ScheduleCountsResponse> {
    const recent = this.recent.get(handler);
    if (recent) return recent;
    const work = { weight: 0 };
    const counts = this.scanSchedules(handler, work);
    const forget = (): void => void this.recent.delete(handler);
    this.recent.set(handler, counts);
    counts.then(
      () =>
        work.weight > FRESH_MAX
          ? this.runtime.background(Math.min(work.weight, SCANNED_MAX), forget)
          : forget(),
      forget,
    );
    return counts;
  }

  /** Adds the weight of each schedule that it reads to `work`. */
  private async scanSchedules(
    wanted: string | undefined,
    work: { weight: number },
  ): Promise<ScheduleCountsResponse> {
    const isLarge = (handler: string | undefined): boolean => this.crons.hasLargeData?.(handler) === true;
    const handlers = this.crons
      .handlers()
      .filter(({ name }) => wanted === undefined || name === wanted)
      .sort(
        (one, other) =>
          Number(isLarge(one.name)) - Number(isLarge(other.name)) || one.schedules - other.schedules,
      );
    // The numbers of the handlers may be some seconds old.
    const total = handlers.reduce((sum, { schedules }) => sum + schedules, 0);
    const states = { ...NONE };
    const each: { readonly name: string; readonly states: typeof NONE }[] = [];
    let counted = 0;
    // The small handlers come first, so that a large one does not hide them.
    for (const handler of total > SCANNED_MAX || isLarge(wanted)
      ? handlers.map(({ name }) => name)
      : [wanted])
      for (let after: string | undefined = ''; after !== undefined;) {
        const page = await this.crons.listSchedules({ handler, after, limit: SCANNED_AT_ONCE });
        for (const status of page) {
          counted++;
          if ((work.weight += weighSchedule(status)) > SCANNED_MAX)
            return { total: Math.max(total, counted), states, handlers: each, isPartial: true };
          let own = each.at(-1);
          if (own === undefined || own.name !== status.handler)
            each.push((own = { name: status.handler ?? '', states: { ...NONE } }));
          for (const counts of [states, own.states]) counts[findCronState(status)]++;
        }
        after = page[SCANNED_AT_ONCE - 1]?.id;
        await yieldToLoop();
      }
    return { total: counted, states, handlers: each, isPartial: false };
  }
}
