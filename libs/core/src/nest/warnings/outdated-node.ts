/** Reports a member whose release is too old for a rolling update. It speaks the same protocol, so only its announcements tell. */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { ClusterWarnings } from './warnings.js';

/** What to do about a node that is older than the previous release. */
export const UPDATE_PATH =
  'update all nodes to nest-cluster 0.8.0 first, then to 0.9.0, and then to this release';

/** `isPresent`: the announcement that has revealed the release still exists. */
export function reportOutdatedNode(
  warnings: ClusterWarnings,
  node: NodeInfo,
  isPresent: () => boolean,
): void {
  warnings.raise(
    'CLUSTER_OTHER_VERSION',
    `${node.name} runs a release of nest-cluster that is too old to work beside this node; ${UPDATE_PATH}`,
    { about: node.incarnation, holds: isPresent },
  );
}
