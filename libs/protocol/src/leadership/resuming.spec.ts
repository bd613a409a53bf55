import { LeadershipCluster } from './leadership-cluster.fixture.js';

describe('R2, L1: with disks, a size of 5 and a sizeMin of 1', () => {
  let cluster: LeadershipCluster;
  beforeEach(() => {
    const search = { listenMs: 0, needsAnswer: false, nodesMin: 5 };
    cluster = new LeadershipCluster({ size: 5, config: { sizeMin: 1, search } });
  });

  function start(id: string, resumes = false): void {
    cluster.join(id);
    const standing = { tokenMin: 0, tokenLimit: Infinity, hasRoster: resumes, resumes, missing: [] };
    cluster.input(id, { type: 'disks', standing });
    cluster.input(id, { type: 'contacts', addresses: [], isAnswer: true });
  }

  function leadersLater(): string[] {
    cluster.pass(10_000);
    return cluster.leaders();
  }

  it('the last voter needs a node that it has met, until that is known to have ended', () => {
    start('a', true);
    start('b');
    cluster.crash('b');
    expect(leadersLater()).toEqual([]);
    cluster.input('a', { type: 'recover', ended: cluster.node('a').machine.voting.missing });
    expect(leadersLater()).toEqual(['a']);
  });

  it('empty nodes do not count one that they have only heard of', () => {
    start('a');
    cluster.crash('a');
    for (const id of 'bcde') start(id);
    for (const id of 'bcde') cluster.rumour('a', id, true);
    expect(leadersLater()).toEqual([]);
    expect(cluster.node('b').machine.voting.awaited).toEqual([]);
    start('f');
    expect(leadersLater()).toHaveLength(1);
  });
});
