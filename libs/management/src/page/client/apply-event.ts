/**
 * Applies an event to the displayed cluster before the next complete response, so changes are visible at
 * once.
 */
import type { ClusterResponse, NodeResponse } from '@nest-cluster/management/internal';
import type { StreamedEvent } from './event-source.js';

const STATES = ['green', 'yellow', 'red'] as const;
const STATUSES = ['up', 'degraded', 'suspect', 'down', 'left'] as const;

export function applyEvent(cluster: ClusterResponse, event: StreamedEvent): ClusterResponse {
  switch (event.type) {
    case 'nodeDown':
      return withChange(cluster, event['node'], {
        status: event['reason'] === 'left' ? 'left' : 'down',
        up: false,
      });
    case 'nodeChanged': {
      const status = STATUSES.find((known) => known === event['status']);
      return status === undefined ? cluster : withChange(cluster, event['node'], { status, up: true });
    }
    case 'stateChanged': {
      const state = STATES.find((known) => known === event['state']);
      return state === undefined
        ? cluster
        : { ...cluster, state, since: { ...cluster.since, state: event.at } };
    }
    default:
      return cluster;
  }
}

function withChange(
  cluster: ClusterResponse,
  node: unknown,
  change: Pick<NodeResponse, 'status' | 'up'>,
): ClusterResponse {
  const incarnation: unknown =
    typeof node === 'object' && node !== null ? Reflect.get(node, 'incarnation') : undefined;
  const nodes = cluster.nodes.map((known) =>
    known.incarnation === incarnation ? { ...known, ...change } : known,
  );
  const current = nodes.filter(({ up, role }) => up && role === 'member').length;
  return { ...cluster, nodes, size: { ...cluster.size, current } };
}
