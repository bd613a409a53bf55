/** The tests of a busy day. They check progress and cost as well as safety. */
import type { Engine } from '../../system/engines/engines.js';
import { ROUND_MS, runBusyDay } from './busy-day.js';
import { callsIn, figuresOf, IDLE_GROWTH_MAX, NAMES, sumOf, type Day, type NodeRound } from './day.js';

const TICK_MS = 2_000;
const START_AND_END_MS = 240_000;
/** A node may need this much more in the last third of the day than in the third before. */
const MEMORY_GROWTH_MAX = 1.1;
/** The ends of calls that name an overload, or that the caller has chosen. None of them is a timeout of the cluster. */
const EXPECTED = /: (done|missed|gave up|CLUSTER_(LOCK_TAKEN|RATE_LIMITED|STORE_BUSY|BUSY))$/;
const OVERLOAD_WARNINGS = ['CLUSTER_LIMIT_REACHED', 'CLUSTER_COUNTS_ALONE'];
/** These calls get through in each round. */
const SERVED = [
  'hot lock',
  'new lock',
  'permit',
  'rate limit',
  'hot set',
  'hot update',
  'large value',
  'import',
  'cache hit',
  'cache warming',
  'throttler',
  'exact throttler',
  'request',
  'schedule',
  'spread schedule',
  'session',
];

export function checkBusyDay(seconds: number, engine?: Engine): void {
  let day: Day;
  let all: readonly NodeRound[];
  const countOf = (call: string): number => callsIn(all).get(call)?.count ?? 0;

  beforeAll(
    async () => {
      day = await runBusyDay(seconds, engine);
      all = [...day.rounds, day.evening].flat();
      process.stderr.write(`A busy day on ${engine?.name ?? 'the mesh'}:\n${figuresOf(day)}\n\n`);
    },
    seconds * 1_000 + START_AND_END_MS,
  );

  it('takes no lock from its holder, and loses no session or message', () => {
    expect(all.flatMap(({ faults }) => faults).slice(0, 10)).toEqual([]);
    for (const [index, name] of NAMES.entries())
      for (const { received } of day.after) expect(received[name]).toBe(day.after[index]?.sent);
  });

  it('gives no lock or permit to two calls at once, and loses no write', () => {
    const holds = all
      .flatMap((round) => round.holds)
      .sort((one, other) => one.key.localeCompare(other.key) || one.from - other.from);
    const overlaps = holds.filter(
      ({ key, to }, index) => holds[index + 1]?.key === key && (holds[index + 1]?.from ?? to) < to,
    );
    expect(overlaps).toEqual([]);
    for (const state of day.after)
      expect(state).toMatchObject({ balance: countOf('hot lock: done'), count: countOf('hot update: done') });
  });

  it('keeps its leader, and warns only of the overload', () => {
    expect(day.after).toMatchObject(day.before.map(({ term }) => ({ isReady: true, term })));
    const warnings = all.flatMap((round) => round.warnings);
    expect(warnings.filter(({ code }) => !OVERLOAD_WARNINGS.includes(code)).slice(0, 5)).toEqual([]);
  });

  it('runs every tick and every schedule once', () => {
    const first = Math.ceil(day.from / TICK_MS) * TICK_MS;
    // The pause at the end may come before the last tick.
    const length = Math.floor((day.to - first) / TICK_MS);
    const due = Array.from({ length }, (_, index) => first + index * TICK_MS);
    const ticks = all
      .flatMap((round) => round.ticks)
      .filter((at) => at >= first && at < first + length * TICK_MS);
    expect(ticks.sort((one, other) => one - other)).toEqual(due);
    const reminded = all.flatMap((round) => round.reminded);
    expect(reminded.sort()).toEqual(all.flatMap((round) => round.scheduled).sort());
  });

  it('serves each kind of call in each round', () => {
    const starved = day.rounds.flatMap((round, index) => {
      const calls = callsIn(round);
      return SERVED.filter((kind) => !calls.has(`${kind}: done`)).map((kind) => `${kind} in round ${index}`);
    });
    expect(starved).toEqual([]);
  });

  it('refuses what it cannot serve, with an error that names the overload', () => {
    const calls = [...callsIn(all).keys()];
    expect(calls.filter((call) => !EXPECTED.test(call))).toEqual([]);
    expect(calls).toEqual(
      expect.arrayContaining([
        'hot lock: CLUSTER_LOCK_TAKEN',
        'permit: CLUSTER_LOCK_TAKEN',
        'rate limit: CLUSTER_RATE_LIMITED',
        'import: CLUSTER_STORE_BUSY',
      ]),
    );
  });

  it('refuses nearly all of those writes at once', () => {
    const refused = [...callsIn(all)].filter(([call]) => call.endsWith('CLUSTER_STORE_BUSY'));
    const [count, slow] = (['count', 'slow'] as const).map((field) =>
      sumOf(refused.map(([, tally]) => tally[field])),
    );
    expect(slow).toBeLessThan((count ?? 0) / 10);
  });

  it('is as quiet afterwards as before', () => {
    expect(day.idle.after).toBeLessThanOrEqual(day.idle.before * IDLE_GROWTH_MAX);
  });

  // The first third fills the cache and the store. Each later one needs a rush on each node.
  const third = Math.floor((seconds * 1_000) / ROUND_MS / 3);
  if (third < NAMES.length) return;

  it('levels off in its memory', () => {
    const sizes = day.rounds.map((round) => sumOf(round.map(({ memory }) => memory)));
    const earlier = Math.max(...sizes.slice(-2 * third, -third));
    expect(Math.max(...sizes.slice(-third))).toBeLessThanOrEqual(earlier * MEMORY_GROWTH_MAX);
  });
}
