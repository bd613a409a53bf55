import type { Address, Incarnation, Member, NodeEvent, NodeInfo, NodeName } from '@nest-cluster/protocol';
import type { ClusterView } from '../../backend/control-plane.js';
import { EventBuffer } from './update-sender.js';

function node(name: string, life = 1): NodeInfo {
  return {
    name: name as NodeName,
    incarnation: `${name}-${life}` as Incarnation,
    address: `${name}:1` as Address,
    dataPort: 0,
    startedAt: life,
    priority: 0,
  };
}

function member(name: string, status: Member['status'] = 'up', life = 1): Member {
  return { node: node(name, life), status, upSince: 0, seen: true };
}

function view(others: readonly Member[], rest: Partial<ClusterView> = {}): ClusterView {
  return {
    self: node('self'),
    state: 'green',
    expected: 3,
    quorum: 2,
    guarantee: 'quorum',
    leader: null,
    members: [member('self'), ...others],
    abstainingVoters: [],
    ...rest,
  };
}

const up = (name: string): NodeEvent => ({ type: 'nodeUp', node: node(name) });
const down = (name: string): NodeEvent => ({ type: 'nodeDown', node: node(name), reason: 'failed' });
const labels = (events: readonly NodeEvent[]) =>
  events.map((event) => ('node' in event ? `${event.type} ${event.node.incarnation}` : event.type));

describe('EventBuffer', () => {
  it('returns each event once, in order', () => {
    const buffer = new EventBuffer(view([]));
    buffer.add(up('a'));
    buffer.add(down('a'));
    expect(labels(buffer.take(view([])))).toEqual(['nodeUp a-1', 'nodeDown a-1']);
    expect(buffer.take(view([]))).toEqual([]);
  });

  it('replaces events by the difference of views on overflow, so up and down still alternate (M1)', () => {
    const buffer = new EventBuffer(view([member('a'), member('b'), member('c', 'down')]), 4);
    for (let flap = 0; flap < 100; flap++) {
      buffer.add(down('a'));
      buffer.add(up('a'));
    }
    buffer.add(down('b'));
    const later = view([member('a'), member('b', 'left'), member('c', 'up', 2), member('d', 'suspect')], {
      state: 'yellow',
    });
    expect(labels(buffer.take(later))).toEqual([
      'nodeDown b-1',
      'nodeUp c-2',
      'nodeUp d-1',
      'nodeChanged',
      'stateChanged',
    ]);
    buffer.add(down('d'));
    expect(labels(buffer.take(later))).toEqual(['nodeDown d-1']);
  });

  it('reports a restart during the overflow as down and up (M1)', () => {
    const buffer = new EventBuffer(view([member('a')]), 0);
    buffer.add(down('a'));
    expect(labels(buffer.take(view([member('a', 'down'), member('a', 'up', 2)])))).toEqual([
      'nodeDown a-1',
      'nodeUp a-2',
    ]);
  });

  it('reports a lost term before a newly acquired one after an overflow', () => {
    const buffer = new EventBuffer(view([]), 1);
    buffer.add({ type: 'leadershipAcquired', token: 1 });
    buffer.take(view([]));
    buffer.add({ type: 'leadershipLost', token: 1, reason: 'nameTaken' });
    buffer.add({ type: 'leadershipAcquired', token: 2 });
    buffer.add({ type: 'leadershipLost', token: 2, reason: 'nameTaken' });
    buffer.add({ type: 'leadershipAcquired', token: 3 });
    expect(buffer.take(view([]))).toEqual([
      { type: 'leadershipLost', token: 1, reason: 'expired' },
      { type: 'leadershipAcquired', token: 3 },
    ]);
  });
});
