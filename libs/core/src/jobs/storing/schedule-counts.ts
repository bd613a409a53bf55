/** The counts of one handler's schedules. They follow each change, so reading them takes no time unless schedules are due. */
import {
  addTo,
  failuresOf,
  givenUpAt,
  restore,
  takeEarliest,
  waitingSinceOf,
  isClaimed,
  type CronRecord,
} from '@nest-cluster/protocol';

export interface HandlerCounts {
  readonly schedules: number;
  readonly running: number;
  readonly failing: number;
  /** Those of them that were not given up. */
  readonly stillFailing: number;
  /** The number of schedules that are due and do not run. */
  readonly due: number;
  /** When the earliest tick that has not begun is or was due; `Infinity` if there is none. */
  readonly dueAt: number;
}

/** So many failed runs in a row are a problem. */
export const FAILURES = 3;
/** Obsolete entries that any heap may have. */
const OBSOLETE_MIN = 64;

export class ScheduleCounts {
  private readonly running = new Set<string>();
  private readonly failing = new Set<string>();
  private readonly stillFailing = new Set<string>();
  private readonly due = new Map<string, number>();
  /** Entries that differ from `due` are obsolete. */
  private heap: { readonly at: number; readonly key: string }[] = [];

  /** Without a time, no schedule counts as due. */
  read(now = -Infinity): HandlerCounts {
    const { heap, due, running, failing } = this;
    while (heap[0] !== undefined && due.get(heap[0].key) !== heap[0].at) takeEarliest(heap);
    let waiting = 0;
    if ((heap[0]?.at ?? Infinity) <= now)
      for (const [key, at] of due) if (at <= now && !running.has(key)) waiting++;
    return {
      schedules: due.size,
      due: waiting,
      running: running.size,
      failing: failing.size,
      stillFailing: this.stillFailing.size,
      dueAt: heap[0]?.at ?? Infinity,
    };
  }

  /** Undefined stands for a record that cannot be read. */
  set(key: string, record: CronRecord | undefined): void {
    const before = this.due.get(key);
    const at = record ? waitingSinceOf(record) : Infinity;
    this.delete(key);
    this.due.set(key, at);
    if (isClaimed(record?.run)) this.running.add(key);
    if (record === undefined || isFailing(record)) this.failing.add(key);
    if (this.failing.has(key) && (record && givenUpAt(record)) === undefined) this.stillFailing.add(key);
    if (at === before || !(at < Infinity)) return;
    addTo(this.heap, { at, key });
    if (this.heap.length <= 2 * this.due.size + OBSOLETE_MIN) return;
    this.heap = Array.from(this.due, ([each, time]) => ({ at: time, key: each }));
    restore(this.heap);
  }

  delete(key: string): void {
    this.due.delete(key);
    this.running.delete(key);
    this.failing.delete(key);
    this.stillFailing.delete(key);
  }
}

export function isFailing(record: CronRecord): boolean {
  const failures = failuresOf(record);
  if (record.isPaused) return false;
  if (failures >= FAILURES) return true;
  if (record.run !== null) return false;
  const hasEndedWell = record.definition?.at === null && failures === 0;
  if (record.nextAt === null) return !hasEndedWell;
  return failures > 0 && (record.history?.[0]?.attempt ?? 1) > 1;
}
