/** Finds the jobs whose expression or time zone keeps differing between nodes. Their ticks then depend on which node runs them. */
import { isEnabled, type NodeOffer } from '@nest-cluster/protocol';
import type { Problem } from '../../node/warnings/gathered-warning.js';
import { idOf } from '../storing/keys-and-encoding.js';

/** A deploy, or a change that each replica makes in its turn, ends within this time. In milliseconds. */
const PASSING_MS = 300_000;

export class DifferingTimes {
  /** Since when each job has differed, in monotonic time. */
  private since = new Map<string, number>();

  /** Takes the offers of all jobs, by their keys. */
  findProblems(jobs: ReadonlyMap<string, readonly NodeOffer[]>, now: number): Problem[] {
    const before = this.since;
    this.since = new Map();
    return [...jobs].flatMap(([key, offers]) => {
      const [one, ...others] = offers
        .filter(isEnabled)
        .sort((a, b) => a.node.name.localeCompare(b.node.name));
      const other = others.find(
        (each) => each.expression !== one?.expression || each.timeZone !== one.timeZone,
      );
      if (!one || !other) return [];
      const since = before.get(key) ?? now;
      this.since.set(key, since);
      const text = `the job ${idOf(key)} has ${describeTimes(one)}, but ${describeTimes(other)}, so its ticks depend on which node runs it. Give it the same expression and timeZone on all nodes, also in calls of setTime()`;
      return now >= since + PASSING_MS ? [{ about: key, text }] : [];
    });
  }
}

function describeTimes({ expression, timeZone, node }: NodeOffer): string {
  return `'${expression}' in ${timeZone} on ${node.name}`;
}
