/**
 * Which schedule of a handler with `concurrencyKey` gets the next slot of this node (Q15). The key with the fewest runs goes first, so slow
 * runs of one key do not gather in all slots. Among equals, it is the key that has waited longest.
 */
import type { CronRecord } from './cron-record.js';

/** The end of a run counts as recent for one to two such times, in milliseconds. */
const RECENT_MS = 250;
/** The longest rest of a key, in milliseconds. Its limit may be raised or reset meanwhile. */
export const REST_MAX_MS = 30_000;
/** The rate limits of so many keys are remembered. */
const LIMITS_MAX = 4_096;

/** The keys of the schedules that have a slot on this node, or wait for one. */
export class KeyTurns {
  /** For each key in the order of their turns: its names, each with the wall clock time since which it has waited. */
  readonly waiting = new Map<string, Map<string, number>>();
  /** The number of slots that were ever given back. */
  ends = 0;
  private readonly waitingKeys = new Map<string, string>();
  private readonly runningKeys = new Map<string, string>();
  private readonly runs = new Map<string, number>();
  private readonly restsUntil = new Map<string, number>();
  /** The rate limit that the runs of a key have asked at one gate; null if they have asked several. */
  private readonly limits = new Map<string, string | null>();
  private recentEnds = [new Map<string, number>(), new Map<string, number>()] as const;
  private agedAt = 0;

  constructor(
    /** The slots that one key may have. */
    readonly runsMax: number,
    /** Returns the key of a schedule, and never throws. */
    readonly keyOf: (name: string, record: CronRecord | undefined) => string,
  ) {}

  /** Ends the rests that are over at this monotonic time, and forgets old ends. */
  passTime(mono: number): void {
    if (mono < this.agedAt + RECENT_MS) return;
    this.recentEnds = [new Map(), mono < this.agedAt + 2 * RECENT_MS ? this.recentEnds[0] : new Map()];
    this.agedAt = mono;
    for (const [key, until] of this.restsUntil) if (until <= mono) this.restsUntil.delete(key);
  }

  /** A name that waits already keeps its position, unless its key has changed. */
  addWaiting(name: string, record: CronRecord | undefined, since: number): void {
    const key = this.keyOf(name, record);
    if (this.waitingKeys.get(name) !== key) this.removeWaiting(name);
    this.waitingKeys.set(name, key);
    this.waiting.set(key, (this.waiting.get(key) ?? new Map<string, number>()).set(name, since));
  }

  /** Does nothing if the name does not wait. */
  removeWaiting(name: string): void {
    const key = this.waitingKeys.get(name);
    if (key === undefined) return;
    this.waitingKeys.delete(name);
    const names = this.waiting.get(key);
    if (names?.delete(name) && names.size === 0) this.waiting.delete(key);
  }

  /** The name whose turn it is; undefined if no waiting key has room. */
  findNext(): string | undefined {
    let [next, fewest]: [string | undefined, number] = [undefined, Infinity];
    for (const [key, names] of this.waiting) {
      if (this.countRoom(key) > 0 && this.countRuns(key) < fewest)
        [[next], fewest] = [names.keys(), this.countRuns(key)];
      if (fewest === 0) break;
    }
    return next;
  }

  /** Whether the key of this waiting name has room. */
  mayBegin(name: string): boolean {
    return this.countRoom(this.waitingKeys.get(name) ?? '') > 0;
  }

  /** Gives a waiting name its slot, and puts its key behind the others. */
  takeSlot(name: string): void {
    const key = this.waitingKeys.get(name) ?? '';
    const names = this.waiting.get(key);
    if (names && names.size > 1 && this.waiting.delete(key)) this.waiting.set(key, names);
    this.runningKeys.set(name, key);
    addCount(this.runs, key, 1);
  }

  /** Whether the name has a slot for the key of this record. */
  hasSlotFor(name: string, record: CronRecord): boolean {
    return this.runningKeys.has(name) && this.runningKeys.get(name) === this.keyOf(name, record);
  }

  /** Does nothing if the name has no slot. `wasUsed` is false if its record only had to wait. */
  freeSlot(name: string, wasUsed: boolean): void {
    const key = this.runningKeys.get(name);
    if (key === undefined) return;
    this.runningKeys.delete(name);
    addCount(this.runs, key, -1);
    if (!wasUsed) return;
    addCount(this.recentEnds[0], key, 1);
    this.ends++;
  }

  /** Returns false if runs of the same key have asked another rate limit at this gate. A refusal then says nothing about the next run. */
  noteLimit(name: string, gate: number, limit: string): boolean {
    const id = `${gate} ${this.runningKeys.get(name) ?? ''}`;
    const isShared = !this.limits.has(id) || this.limits.get(id) === limit;
    if (this.limits.size >= LIMITS_MAX) this.limits.clear();
    this.limits.set(id, isShared ? limit : null);
    return isShared;
  }

  /** The key of this run begins nothing for a while, because its rate limit would refuse the next runs too. */
  restKeyOf(name: string, ms: number, mono: number): void {
    const key = this.runningKeys.get(name);
    if (key !== undefined && ms > 0) this.restsUntil.set(key, mono + Math.min(ms, REST_MAX_MS));
  }

  /** The slots that the key has. */
  countRuns(key: string): number {
    return this.runs.get(key) ?? 0;
  }

  /** The further slots that the key may take. */
  countRoom(key: string): number {
    return this.restsUntil.has(key) ? 0 : this.runsMax - this.countRuns(key);
  }

  /** The slots that the key has recently given back; 0 while it rests. */
  measurePace(key: string): number {
    const [latest, earlier] = this.recentEnds;
    return this.restsUntil.has(key) ? 0 : (latest.get(key) ?? 0) + (earlier.get(key) ?? 0);
  }

  /** So many names of the key are worth keeping at hand. The ends of one round of long runs say nothing about the next ones. */
  measureStock(key: string): number {
    const isNext = this.countRoom(key) === this.runsMax;
    return Math.max(Number(isNext), this.measurePace(key) - this.runsMax);
  }

  /** The names that a free slot would not help. */
  countBlocked(): number {
    // If each key has one name, only the few that run or rest can lack room.
    const hasQueues = this.waitingKeys.size > this.waiting.size;
    let blocked = 0;
    for (const key of hasQueues
      ? this.waiting.keys()
      : new Set([...this.runs.keys(), ...this.restsUntil.keys()]))
      blocked += Math.max(0, (this.waiting.get(key)?.size ?? 0) - this.countRoom(key));
    return blocked;
  }

  /** The keys that wait, run, rest or have just run. */
  listKeys(): ReadonlySet<string> {
    return new Set(
      [this.waiting, this.runs, this.restsUntil, ...this.recentEnds].flatMap((map) => [...map.keys()]),
    );
  }
}

function addCount(counts: Map<string, number>, key: string, change: number): void {
  const count = (counts.get(key) ?? 0) + change;
  if (count > 0) counts.set(key, count);
  else counts.delete(key);
}
