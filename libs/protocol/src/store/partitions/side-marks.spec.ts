import type { NodeInfo, NodeName } from '../../node.js';
import { seededRandom } from '../../random.js';
import { Core } from '../core.js';
import type { Mark } from '../message.js';
import { STORE_DEFAULTS } from '../options.js';
import { createSite, ORIGIN_MS } from '../site.fixture.js';
import { SideMarks } from './side-marks.js';

const MARKS_MAX = STORE_DEFAULTS.marksMax;

function marksOf(name: string): SideMarks {
  const random = seededRandom(1);
  const self: NodeInfo = createSite(name, 0, undefined, {}, random).info;
  const core = new Core(
    { self, options: { ...STORE_DEFAULTS, recovery: 'manual' }, random, isCounted: true },
    () => undefined,
  );
  core.phase = 'ready';
  core.now = { mono: 0, wall: ORIGIN_MS };
  return new SideMarks(core);
}

function mark(name: string, count: number): Mark {
  return { name: name as NodeName, count, stable: count, votes: true };
}

function runRounds(count: number, ...all: SideMarks[]): void {
  for (let round = 0; round < count; round++) for (const marks of all) marks.nextRound();
}

describe('the marks of two nodes (P4)', () => {
  it('become concurrent four rounds after both were separated', () => {
    const [a, b] = [marksOf('a'), marksOf('b')];
    for (const marks of [a, b]) marks.raise('separated');
    runRounds(3, a, b);
    expect(a.isConcurrent(b.list())).toBe(false);
    runRounds(1, a, b);
    expect([a.isConcurrent(b.list()), b.isConcurrent(a.list())]).toEqual([true, true]);
    a.merge(b.list());
    expect([a.isConcurrent(b.list()), a.covers(b.list()), b.covers(a.list())]).toEqual([false, true, false]);
  });

  it('are not concurrent if only one node was separated', () => {
    const [a, b] = [marksOf('a'), marksOf('b')];
    a.raise('separated');
    b.raise('joined');
    runRounds(10, a, b);
    expect([a.isConcurrent(b.list()), b.isConcurrent(a.list())]).toEqual([false, false]);
  });

  it('are not concurrent because one node has forgotten old names (W5)', () => {
    const [a, b] = [marksOf('a'), marksOf('b')];
    const all = Array.from({ length: MARKS_MAX + 50 }, (_, at) => mark(`n${at}`, at + 1));
    a.merge(all);
    b.merge(all.slice(0, MARKS_MAX));
    expect([a.list().length, a.isConcurrent(b.list())]).toEqual([MARKS_MAX, false]);
    runRounds(10, a);
    a.merge(b.list());
    expect(a.hasNews).toBe(false);
  });

  it('include a new own mark after a peer has filled the list with higher ones (W7)', () => {
    const a = marksOf('a');
    a.merge(Array.from({ length: MARKS_MAX }, (_, at) => mark(`n${at}`, 2 * ORIGIN_MS)));
    a.raise('separated');
    expect(a.list().map(({ name }) => name)).toContain('a');
  });

  it('exclude numbers that could never be raised again (W7)', () => {
    const a = marksOf('a');
    a.merge([mark('a', Number.MAX_SAFE_INTEGER), { ...mark('b', 1), stable: 2 }]);
    expect(a.list()).toEqual([]);
  });
});
