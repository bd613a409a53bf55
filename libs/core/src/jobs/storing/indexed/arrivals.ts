/**
 * A runner looks for the schedules that a wake-up has named by their revisions. No node learns when a transaction of the application
 * commits, so it looks for those of a transaction at growing intervals, until it has them or leaves them to the regular read.
 */
import type { Runtime } from '../../../support/runtime.js';
import type { ScheduleWindow } from './window/schedule-window.js';
import type { IndexedSchedule } from '../../../backend/schedule-index.js';

/** A commit is expected for so long after its call, in milliseconds. */
export const COMMIT_MS = 170;
/** Further schedules are found together with these. */
export const REVISIONS_MAX = 16;
const LOOK_MS = { min: 2, max: 40 };

interface Search {
  revisions: readonly number[];
  /** The monotonic time of the last look. */
  until: number;
  hasReserved: boolean;
}

export class Arrivals {
  private readonly searches = new Map<string, Search>();

  constructor(
    private readonly parts: {
      readonly window: ScheduleWindow;
      readonly runtime: Runtime;
      readonly hasLeft: () => boolean;
    },
    private readonly wakeAll: (handler: string) => void,
  ) {}

  noteRows(handler: string, rows: readonly IndexedSchedule[], areReserved: boolean): void {
    const search = this.searches.get(handler);
    if (search === undefined || rows.length === 0) return;
    search.revisions = search.revisions.filter((each) => !rows.some(({ revision }) => revision === each));
    search.hasReserved ||= areReserved;
  }

  isSearching(handler: string): boolean {
    return this.searches.has(handler);
  }

  /** Returns false if a search is under way, whose next look may take a while. */
  expect(handler: string, revisions: readonly number[], isCommitted: boolean): boolean {
    const former = this.searches.get(handler);
    const search = former ?? { revisions: [], until: 0, hasReserved: false };
    search.revisions = [...search.revisions, ...revisions].slice(-REVISIONS_MAX);
    if (!isCommitted) search.until = this.parts.runtime.mono() + COMMIT_MS;
    this.searches.set(handler, search);
    if (former === undefined)
      this.lookAfter(this.parts.window.restMs, handler, search, this.parts.runtime.mono());
    return former === undefined;
  }

  private lookAfter(ms: number, handler: string, search: Search, since: number): void {
    const look = (): void => void this.look(handler, search, since);
    if (ms > 0) this.parts.runtime.background(ms, look);
    else look();
  }

  private async look(handler: string, search: Search, since: number): Promise<void> {
    const { window, runtime, hasLeft } = this.parts;
    if (hasLeft() || search.revisions.length === 0) return void this.searches.delete(handler);
    const [begun, isLone, hasSlot] = [
      runtime.mono(),
      search.revisions.length === 1,
      window.mayBegin(handler),
    ];
    search.hasReserved = false;
    if (hasSlot) await window.readNow(handler, isLone);
    else this.wakeAll(handler);
    const isFound = search.revisions.length === 0;
    // An earlier schedule has come in place of the named one.
    if (!isFound && isLone && search.hasReserved) window.listener.passOn(handler);
    if (isFound || begun >= search.until) return void this.searches.delete(handler);
    const leftMs = Math.ceil(search.until - runtime.mono());
    const stepMs = Math.min(Math.max((begun - since) / 2, LOOK_MS.min), LOOK_MS.max, leftMs);
    // The other runners need time to take their parts of a batch.
    this.lookAfter(hasSlot && !search.hasReserved ? stepMs : leftMs, handler, search, since);
  }
}
