import { ALL, HistoryBuilder } from '../history/history-builder.fixture.js';

const SIDES = [['n1'], ['n2', 'n3']];

describe('P1', () => {
  const node = { name: 'n2', incarnation: 'i2' };
  const upAgain = () =>
    new HistoryBuilder()
      .receives('1.1', 'hello', 1)
      .receives('1.1', 'nodeDown', 2, { node, reason: 'failed' })
      .receives('1.1', 'nodeUp', 3, { node })
      .receives('1.1', 'stateChanged', 60, { state: 'green' });

  it('is violated if a failed node is reachable again without a partition event', () => {
    expect(upAgain().by('p1')).toHaveLength(1);
    expect(upAgain().receives('1.1', 'partitionDetected', 4, { partition: 'p' }).by('p1')).toEqual([]);
  });

  it('allows five seconds after a stop of the node', () => {
    const reportedAt = (t: number) =>
      upAgain().stop(1, 3.2, 11).receives('1.1', 'partitionDetected', t, { partition: 'p' });
    expect(reportedAt(12).by('p1')).toEqual([]);
    expect(reportedAt(17).by('p1')).toHaveLength(1);
  });

  it('holds if the partition was reported before and still waits for a choice', () => {
    const history = (healed: number) =>
      new HistoryBuilder()
        .receives('1.1', 'hello', 0.9)
        .receives('1.1', 'partitionDetected', 1, { partition: 'p' })
        .receives('1.1', 'partitionHealed', healed, { partition: 'p' })
        .receives('1.1', 'nodeDown', 2, { node, reason: 'failed' })
        .receives('1.1', 'nodeUp', 3, { node })
        .receives('1.1', 'stateChanged', 60, { state: 'green' });
    expect(history(20).by('p1')).toEqual([]);
    expect(history(1.5).by('p1')).toHaveLength(1);
  });

  it('allows time until there is a direct connection, if one node is up through others', () => {
    expect(upAgain().apart(1, [1, 2]).cut(20).by('p1')).toEqual([]);
  });
});

describe('P2', () => {
  it('is violated by a minority that writes without permission, or does not write despite it', () => {
    const minority = { outcome: 'failed', code: 'CLUSTER_MINORITY' } as const;
    const red = () =>
      new HistoryBuilder({ minority: 'read-only' })
        .receives('1.1', 'hello', 1)
        .receives('1.1', 'stateChanged', 2, { state: 'red' });
    expect(red().write('1.1', 'a', 'v1', 4, { ack: 'local' }).by('p2')).toHaveLength(1);
    expect(red().write('1.1', 'a', 'v1', 4, minority).by('p2')).toEqual([]);
    expect(
      red().receives('1.1', 'stateChanged', 3, { state: 'yellow' }).write('1.1', 'a', 'v1', 4).by('p2'),
    ).toEqual([]);
    expect(new HistoryBuilder().write('1.1', 'a', 'v1', 4, minority).by('p2')).toHaveLength(1);
  });
});

describe('P3', () => {
  it('is violated if a write of a running process is lost in a merge', () => {
    const alone = () =>
      new HistoryBuilder().apart(1, [1, 2], [1, 3]).write('1.1', 'a', 'v1', 2, { ack: 'local' }).cut(5);
    expect(alone().settle(10, ALL, {}).by('p3')).toHaveLength(1);
    expect(alone().settle(10, ALL, { a: 'v1' }).broken()).toEqual([]);
    expect(alone().end(1, 4).begin(1, 6, 2).settle(10, ['1.2', '2.1', '3.1'], {}).by('p3')).toEqual([]);
  });

  it('allows the loss of a local write from before the cut only if the whole kept side has restarted', () => {
    const lost = (restarted: readonly number[], kept: string) => {
      const history = new HistoryBuilder()
        .write('1.1', 'a', 'v1', 2, { ack: 'local' })
        .apart(3, [1, 2], [1, 3]);
      for (const host of restarted) history.end(host, 4).begin(host, 5, 2);
      const nodes = [1, 2, 3].map((host) => `${host}.${restarted.includes(host) ? 2 : 1}`);
      return history
        .cut(7)
        .choose(8, kept, [['n1'], ['n2', 'n3']])
        .settle(10, nodes, {})
        .by('p3');
    };
    expect(lost([2, 3], 'n2')).toEqual([]);
    expect(lost([2], 'n2')).toHaveLength(1);
    expect(lost([2, 3], 'n1')).toHaveLength(1);
  });

  it('is violated by a partition that never ends', () => {
    const told = () =>
      new HistoryBuilder()
        .receives('1.1', 'hello', 1)
        .receives('1.1', 'partitionDetected', 9, { partition: 'p' })
        .settle(10, ALL, {})
        .receives('1.1', 'stateChanged', 60, { state: 'green' });
    expect(told().by('p3')).toHaveLength(1);
    expect(told().receives('1.1', 'partitionHealed', 11, { partition: 'p' }).by('p3')).toEqual([]);
  });
});

describe('a quorum write that the kept side lacks (S2, P4)', () => {
  const lost = (t: number, lasts: number, status: number, isUncertain = false) =>
    new HistoryBuilder()
      .write('2.1', 'a', 'v1', t, { lasts })
      .stop(1, 3, 7)
      .choose(8, 'n1', [['n1'], ['n2', 'n3']], status, isUncertain)
      .settle(20, ALL, {})
      .by('s2');

  it('may be lost if it was in progress when the sides parted, but not if it had ended', () => {
    expect(lost(2.99, 0.02, 200)).toEqual([]);
    expect(lost(2.9, 0.02, 200)).toHaveLength(1);
  });

  it('may be lost after a choice that was interrupted, but not after one that was refused', () => {
    expect(lost(4, 0.02, 503, true)).toEqual([]);
    expect(lost(4, 0.02, 503)).toHaveLength(1);
  });
});

describe('P4', () => {
  const apart = () =>
    new HistoryBuilder({ recovery: 'manual' })
      .write('1.1', 'before', 'v0', 0.9)
      .apart(1, [1, 2], [1, 3])
      .write('1.1', 'a', 'v1', 2, { ack: 'local' })
      .write('2.1', 'b', 'v2', 2)
      .cut(5)
      .choose(6, 'n1', SIDES);

  it('allows one side, the other, or both, each with all earlier writes', () => {
    const outcomes: Record<string, string>[] = [{ a: 'v1' }, { b: 'v2' }, { a: 'v1', b: 'v2' }];
    for (const left of outcomes)
      expect(
        apart()
          .settle(10, ALL, { before: 'v0', ...left })
          .broken(),
      ).toEqual([]);
    expect(apart().settle(10, ALL, { a: 'v1' }).broken()).toEqual(['S2']);
  });

  it('allows the side of a node that was stopped, without a cut', () => {
    const stopped = new HistoryBuilder({ recovery: 'manual' })
      .stop(1, 1, 5)
      .write('2.1', 'b', 'v2', 2)
      .choose(6, 'n1', SIDES)
      .settle(10, ALL, {})
      // The next phase.
      .apart(11, [1, 2]);
    expect(stopped.broken()).toEqual([]);
  });

  it('is violated if each side has lost writes, and by a waiting partition', () => {
    expect(apart().settle(10, ALL, { before: 'v0' }).broken()).toEqual(['P4']);
    expect(apart().settle(10, ALL, { before: 'v0', a: 'v1' }, { waiting: 1 }).broken()).toEqual(['P4']);
  });
});

describe('convergence', () => {
  it('is violated by stores that stay different, and by a late convergence', () => {
    const own = { '3.1': { a: 'v1' } };
    const write = () => new HistoryBuilder().write('1.1', 'a', 'v1', 2);
    expect(write().settle(10, ALL, { a: 'v1' }).broken()).toEqual([]);
    expect(write().settle(10, ALL, {}, { own }).by('convergence')).toHaveLength(2);
    expect(write().settle(40, ALL, { a: 'v1' }, { healedAt: 20 }).broken()).toEqual(['green', 'convergence']);
  });
});
