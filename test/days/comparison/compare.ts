/**
 * Tells a regression from chance. Two releases draw their random numbers in different orders, so one story hits them at different moments.
 * A story counts only if it is worse in each of several takes. The totals of all stories show what is only more likely than before.
 */
import type { Measure, Measures } from './measures.js';

/** The takes of a story have the same acts, and other random numbers. Take 0 is what `npm run days` runs for the seed. */
export interface Take {
  readonly seed: number;
  readonly take: number;
}

export type Pair = readonly [former: Measures, current: Measures];

const TAKES = 6;
/** How much longer the longest wait of a story may be. A mean would hide the one slow stop of a deploy. */
const LONGER = { factor: 1.25, ms: 2_000 };
/** A total may grow by this part of itself, or by so many standard errors. */
const GROWTH = { part: 0.1, errors: 3.5 };

const sumOf = (values: readonly number[]): number => values.reduce((sum, value) => sum + value, 0);
const average = (values: readonly number[]): number => sumOf(values) / values.length;

/** A line for each measure that is worse in the first pair, and in all further takes. */
export async function findWorseInStory(
  first: Pair,
  play: (take: number) => Promise<Pair>,
): Promise<string[]> {
  const pairs = [first];
  const listWorse = (): string[] =>
    Object.keys(first[1]).filter((name) => pairs.every((pair) => isWorse(name, pair)));
  while (pairs.length < TAKES && listWorse().length > 0) pairs.push(await play(pairs.length));
  return listWorse().map((name) => describeChange(name, pairs));
}

/** A line for each measure that has grown over all stories by more than chance explains. */
export function findWorseTotals(pairs: readonly Pair[]): string[] {
  return listNames(pairs)
    .filter((name) => hasGrown(listMeans(name, pairs)))
    .map((name) => describeChange(name, pairs));
}

export function describeTotals(pairs: readonly Pair[]): string[] {
  return listNames(pairs).map((name) => describeChange(name, pairs));
}

function isWorse(name: string, [{ [name]: former }, { [name]: current }]: Pair): boolean {
  if (former === undefined || current === undefined) return false;
  const [before, now] = [former.samples, listComparable(former, current)];
  if (current.unit !== 'share') return Math.max(...now) > LONGER.factor * Math.max(...before) + LONGER.ms;
  return sumOf(now) > sumOf(before) && average(now) > (1 + GROWTH.part) * average(before);
}

/** Work that failed before and succeeds late now is no regression, so only as many successes count as the former release had. */
function listComparable(former: Measure, { unit, samples }: Measure): readonly number[] {
  return unit === 'msToSuccess' ? samples.toSorted((a, b) => a - b).slice(0, former.samples.length) : samples;
}

function hasGrown(means: readonly (readonly [number, number])[]): boolean {
  const changes = means.map(([former, current]) => current - former);
  const growth = average(changes);
  const error = Math.sqrt(average(changes.map((change) => (change - growth) ** 2)) / (changes.length - 1));
  return growth > GROWTH.errors * error && growth > GROWTH.part * average(means.map(([former]) => former));
}

function listNames(pairs: readonly Pair[]): string[] {
  return [
    ...new Set(pairs.flatMap(([former, current]) => Object.keys(current).filter((name) => name in former))),
  ].sort();
}

/** Each day has the same weight, or one with a backlog of hours would decide. */
function listMeans(name: string, pairs: readonly Pair[]): (readonly [number, number])[] {
  return pairs.flatMap(([{ [name]: former }, { [name]: current }]) =>
    former && current ? [[average(former.samples), average(listComparable(former, current))] as const] : [],
  );
}

function describeChange(name: string, pairs: readonly Pair[]): string {
  const means = listMeans(name, pairs);
  const isTime = pairs.some(([, current]) => current[name]?.unit.startsWith('ms'));
  const [former, current] = ([0, 1] as const)
    .map((side) => average(means.map((both) => both[side])))
    .map((mean) => (isTime ? `${(mean / 1_000).toFixed(2)} s` : `${(100 * mean).toFixed(1)} %`));
  return `${name}: ${former} before, ${current} now, in ${means.length} days`;
}
