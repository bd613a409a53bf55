/**
 * The history of runs beside the indexed schedules. An adapter stores rows, and finds them by their lane or by their name. Ids, lanes and
 * names consist of letters, digits, dots, dashes and underscores, and are compared by their bytes.
 */

/** The length of the id of a run. */
export const RUN_ID_CHARS = 32;
/** An id begins with a time in milliseconds since 1970, which has this many digits. */
export const RUN_TIME_DIGITS = 14;

/** The text with which the ids of this time begin. All earlier ids are smaller. */
export function firstRunIdAt(time: number): string {
  return String(Math.max(0, Math.floor(time))).padStart(RUN_TIME_DIGITS, '0');
}

/** One run. */
export interface RunRow {
  /** Identifies and sorts it. It consists of hexadecimal digits in lower case. */
  readonly id: string;
  /** The runs of one job or handler with one result share a lane. */
  readonly lane: string;
  /** The encoded name of its schedule or job, with up to 1,400 characters. An id always comes with the same name. */
  readonly name: string;
  /** Written by this package. */
  readonly bytes: Uint8Array;
  /** It takes the place of a row with its id, which may be in another lane. Otherwise such a row stays. */
  readonly replaces: boolean;
}

/** The rows of a lane whose ids are at least `from`, and less than `before`. */
export interface RunRange {
  /** As in `RunRow`. */
  readonly lane: string;
  /** The result of `firstRunIdAt()`. */
  readonly from: string;
  /** An id, or the result of `firstRunIdAt()`. */
  readonly before: string;
}

/** Asks for the latest rows of several lanes. */
export interface RunPageQuery extends Omit<RunRange, 'lane'> {
  /** At least one. */
  readonly lanes: readonly string[];
  /** If it is set, the engine reads no rows with other names. */
  readonly name: string | undefined;
  /** Maximum number of rows. */
  readonly limit: number;
}

/** The runs of one cluster. Only `append` may create a table; without one, the log is empty. No call may hold up the schedules for long. */
export interface RunLog {
  /** The cluster cuts a lane back to this many rows. */
  readonly rowsMax: number;
  /** Stores rows whose ids differ. Rejects if the engine refuses them, and says what to do. */
  append(rows: readonly RunRow[], signal: AbortSignal): Promise<void>;
  /** Returns the bytes of the rows, the greatest id first. */
  page(query: RunPageQuery, signal: AbortSignal): Promise<readonly Uint8Array[]>;
  /** Counts the rows in each range. */
  count(ranges: readonly RunRange[], signal: AbortSignal): Promise<readonly number[]>;
  /** For each range, the id that follows its `max` greatest ones; undefined if it has no more. */
  findExcess(
    ranges: readonly RunRange[],
    max: number,
    signal: AbortSignal,
  ): Promise<readonly (string | undefined)[]>;
  /**
   * For an engine with a limit of memory, of which `shares` are parts. Once it is `full`, this finds the oldest rows without which it is
   * `calm`, as far as the log exceeds `kept`. A group of lanes loses rows only after the groups before it have lost all. The result has,
   * for each lane that loses rows, the time before which they lie.
   */
  findSurplus?(
    groups: readonly (readonly string[])[],
    shares: Readonly<Record<'full' | 'calm' | 'kept', number>>,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, number>>;
  /** Deletes some rows in the ranges. Resolves with their number, which is 0 only if none is left. */
  prune(ranges: readonly RunRange[], signal: AbortSignal): Promise<number>;
  /** Like `prune`, for the rows with this name in these lanes. */
  deleteName(name: string, lanes: readonly string[], signal: AbortSignal): Promise<number>;
}
