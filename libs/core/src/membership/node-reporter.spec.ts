import { Logger } from '@nestjs/common';
import type { ClusterView } from '../backend/control-plane.js';
import type { Cluster } from './cluster.js';
import { member, nodeInfo } from '../mesh/fakes.fixture.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { EventDispatcher } from '../node/events/event-dispatcher.js';
import { NodeReporter } from './node-reporter.js';
import type { LocalNode } from '../node/local-node.js';
import type { NodePart, RunningNode } from '../node/node-part.js';

describe('the log line about a lost quorum', () => {
  const lost = (
    view: Pick<ClusterView, 'expected' | 'quorum'>,
    hadMore: boolean,
    end: 'down' | 'left' = 'down',
  ): string => {
    const self = nodeInfo('a');
    const members = ['a', 'b', 'c'].map((name) => member(nodeInfo(name)));
    members.push({ ...member(nodeInfo('d')), status: end });
    const full: ClusterView = {
      self,
      state: 'red',
      guarantee: 'quorum',
      leader: null,
      members,
      abstainingVoters: [],
      ...view,
    };
    const cluster = { state: 'yellow', size: { expected: view.expected } };
    const warnings = ClusterWarnings.to({ log: jest.fn(), warn: jest.fn() });
    const running = { plane: { view: () => full } } as RunningNode;
    const register = (_name: string, part: NodePart): void => part.bound?.(running);
    const node = { register, started: () => running, has: () => false } as unknown as LocalNode;
    const reporter = new NodeReporter(new EventDispatcher(), cluster as Cluster, warnings, node);
    if (hadMore) reporter.event({ type: 'quorumRaised', quorum: 4, nodes: 7, size: 3 });
    reporter.reviewState();
    cluster.state = 'red';
    reporter.reviewState();
    return String(warn.mock.lastCall?.[0]);
  };

  let warn: jest.SpyInstance;
  beforeEach(() => {
    jest.spyOn(Logger.prototype, 'log').mockImplementation();
    warn = jest.spyOn(Logger.prototype, 'warn').mockImplementation();
  });
  afterEach(() => jest.restoreAllMocks());

  it('contains the remedy if most of the nodes beyond the size have crashed (L1)', () => {
    for (const expected of [7, 3])
      expect(lost({ expected, quorum: 4 }, true)).toBe(
        `no quorum: 3 of ${expected} nodes, 4 are needed, because more than 3 nodes were up. If it lasts, CLUSTER_MAJORITY_LOST names the remedy`,
      );
  });

  it('counts no more nodes than the cluster has', () => {
    expect(lost({ expected: 1, quorum: 4 }, false)).toBe('no quorum: 3 of 3 nodes, 4 are needed');
  });

  it('contains no remedy if the nodes beyond the size have left', () => {
    expect(lost({ expected: 7, quorum: 4 }, true, 'left')).toBe(
      'no quorum: 3 of 7 nodes, 4 are needed, because more than 3 nodes were up. Those that left stop counting within seconds',
    );
  });

  it('contains no remedy if the size was never exceeded, or is no longer', () => {
    expect(lost({ expected: 7, quorum: 4 }, false)).toBe('no quorum: 3 of 7 nodes, 4 are needed');
    expect(lost({ expected: 3, quorum: 2 }, true)).toBe('no quorum: 3 of 3 nodes, 2 are needed');
  });
});
