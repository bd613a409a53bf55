import { ClusterClock } from './cluster-clock.js';

describe('ClusterClock', () => {
  const START = 1_000_000_000_000;
  const HOUR = 3_600_000;
  beforeEach(() => jest.useFakeTimers({ now: START }));
  afterEach(() => jest.useRealTimers());

  /** How far the clock is ahead of this node's wall clock if the clocks of the others are ahead by this much. */
  function ahead(...others: readonly number[]): number {
    const clock = new ClusterClock();
    const present = new Set(others.map((_ms, index) => String(index)));
    others.forEach((ms, index) => clock.learn(String(index), Date.now() + ms, present));
    return Math.round(clock.now() - Date.now());
  }

  it.each([
    ['without other nodes', [], 0],
    ['with one other node, because either may be wrong', [HOUR], 0],
    ['if the others are on both sides of it', [-HOUR, 5, HOUR], 0],
    ['if one of two others agrees', [HOUR, 0], 0],
    ['if it is a little ahead, so that no daily job begins on the day before', [-20, -18], 0],
    ['if it is a little behind', [20, 900], 0],
  ])('is the clock of this node %s', (_case, others, expected) => {
    expect(ahead(...others)).toBe(expected);
  });

  it.each([
    [[HOUR, HOUR + 5], HOUR],
    [[-HOUR, -HOUR, -HOUR], -HOUR],
    [[-HOUR, -HOUR - 5, -HOUR, HOUR * 24], -HOUR],
  ])(
    'is the closest clock that a majority agrees on if the others are ahead by %j ms',
    (others, expected) => {
      expect(ahead(...others)).toBe(expected);
    },
  );

  describe('if this node and two others agreed', () => {
    const others = new Set(['a', 'b']);
    let clock: ClusterClock;
    const aheadHours = (): number => Math.round((clock.now() - START) / HOUR);

    beforeEach(() => {
      clock = new ClusterClock();
      for (const other of others) clock.learn(other, START, others);
    });

    it('does not jump with the clock of this node, also when one of the others leaves (C2)', () => {
      jest.setSystemTime(START + HOUR);
      expect(aheadHours()).toBe(0);
      clock.learn('b', START, new Set(['b']));
      expect(aheadHours()).toBe(0);
      clock.learn('b', START, new Set(['b']));
      expect(aheadHours()).toBe(0);
    });

    it('does not jump with the clock of the only node that remains (C2)', () => {
      clock.learn('b', START - HOUR, new Set(['b']));
      expect(aheadHours()).toBe(0);
    });

    it('follows the remaining nodes if both clocks are set', () => {
      jest.setSystemTime(START + HOUR);
      clock.learn('b', START + HOUR, new Set(['b']));
      expect(aheadHours()).toBe(1);
    });
  });

  it('makes jobs wait until two other clocks are known, or those of all nodes, or until a node has not answered (C2)', () => {
    const clock = new ClusterClock();
    const present = new Set(['a', 'b']);
    expect(clock.isSure(() => 0, 0)).toBe(true);
    expect(clock.isSure(() => 2, 1_000)).toBe(false);
    clock.learn('a', START, present);
    expect(clock.isSure(() => 1, 1_000)).toBe(true);
    expect(clock.isSure(() => 2, 1_000)).toBe(false);
    expect(clock.isSure(() => 2, 4_000)).toBe(true);
    clock.learn('b', START, present);
    expect(clock.isSure(() => 9, 1_000)).toBe(true);
  });

  it.each([
    ['a node that has not answered for 3 s', false, true],
    ['no question that was answered', true, false],
  ])('lets jobs begin at once after %s', (_what, isAnswered, isSure) => {
    const clock = new ClusterClock();
    clock.noteQuestion(1_000);
    if (isAnswered) clock.learn('a', START, new Set(['a']));
    expect(clock.isSure(() => 2, 4_000)).toBe(isSure);
  });
});
