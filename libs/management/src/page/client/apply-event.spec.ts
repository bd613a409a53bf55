import type { ClusterResponse } from '@nest-cluster/management/internal';
import { applyEvent } from './apply-event.js';

const NODES = [
  { name: 'a', incarnation: '1', status: 'up', up: true, role: 'member' },
  { name: 'b', incarnation: '2', status: 'suspect', up: true, role: 'member' },
  { name: 'c', incarnation: '3', status: 'up', up: true, role: 'observer' },
];
const CLUSTER = { nodes: NODES, size: { expected: 2, current: 2 } } as unknown as ClusterResponse;

it.each([
  ['failed', 'down'],
  ['left', 'left'],
])('a node that %s is %s, and does not count any more', (reason, status) => {
  const event = { type: 'nodeDown', at: 1, node: { incarnation: '2' }, reason };
  const { nodes, size } = applyEvent(CLUSTER, event);
  expect(nodes[1]).toMatchObject({ status, up: false });
  expect(size).toEqual({ expected: 2, current: 1 });
});

it('observers do not count', () => {
  const event = { type: 'nodeChanged', at: 1, node: { incarnation: '2' }, status: 'up' };
  const { nodes, size } = applyEvent(CLUSTER, event);
  expect(nodes[1]).toMatchObject({ status: 'up', up: true });
  expect(size).toEqual({ expected: 2, current: 2 });
});
