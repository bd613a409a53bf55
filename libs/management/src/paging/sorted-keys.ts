/** A sorted set of keys, in runs that are short enough to insert into. */
import { encodeCursor } from './key-page.js';
import type { KeyPage } from '../openapi/response-types.js';

const RUN_MAX = 512;

export class SortedKeys {
  private readonly runs: string[][] = [[]];
  /** `bounds[i]` is above the keys of run `i`, and not above those of the next run. */
  private readonly bounds: string[] = [];

  add(key: string): void {
    const { run, index, at } = this.find((other) => other <= key);
    if (at > 0 && run[at - 1] === key) return;
    run.splice(at, 0, key);
    if (run.length <= RUN_MAX) return;
    const upper = run.splice(RUN_MAX / 2);
    this.runs.splice(index + 1, 0, upper);
    this.bounds.splice(index, 0, upper[0] as string);
  }

  delete(key: string): void {
    const { run, index, at } = this.find((other) => other <= key);
    if (run[at - 1] !== key) return;
    run.splice(at - 1, 1);
    if (run.length > 0 || index === 0) return;
    this.runs.splice(index, 1);
    this.bounds.splice(index - 1, 1);
  }

  page(prefix: string, limit: number, after: string | undefined): KeyPage {
    const isBefore = (key: string): boolean => key < prefix || (after !== undefined && key <= after);
    const found: string[] = [];
    for (
      let { index, at } = this.find(isBefore);
      found.length <= limit && index < this.runs.length;
      index++, at = 0
    )
      found.push(...(this.runs[index] as string[]).slice(at));
    const keys = found.slice(0, limit).filter((key) => key.startsWith(prefix));
    const total =
      this.count((key) => key < prefix || key.startsWith(prefix)) - this.count((key) => key < prefix);
    return {
      keys,
      total,
      cursor: found[limit]?.startsWith(prefix) ? encodeCursor(keys.at(-1) as string) : null,
    };
  }

  private count(isBefore: (key: string) => boolean): number {
    const { index, at } = this.find(isBefore);
    return this.runs.slice(0, index).reduce((sum, { length }) => sum + length, at);
  }

  /** The place after all keys for which `isBefore` holds. */
  private find(isBefore: (key: string) => boolean): { run: string[]; index: number; at: number } {
    const index = bisect(this.bounds, isBefore);
    const run = this.runs[index] as string[];
    return { run, index, at: bisect(run, isBefore) };
  }
}

function bisect(keys: readonly string[], isBefore: (key: string) => boolean): number {
  let low = 0;
  for (let high = keys.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (isBefore(keys[middle] as string)) low = middle + 1;
    else high = middle;
  }
  return low;
}
