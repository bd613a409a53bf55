// Names of earlier releases. They keep working; docs/upgrading.md lists what to use instead.
export {
  /** @deprecated Use `ClusterResponse`. */
  type ClusterResponse as ClusterAnswer,
  /** @deprecated Use `NodeResponse`. */
  type NodeResponse as NodeAnswer,
} from './nodes/cluster-report.js';
export {
  /** @deprecated Use `CommandResponse`. */
  type CommandResponse as CommandAnswer,
  /** @deprecated Use `NodeDetailResponse`. */
  type NodeDetailResponse as NodeDetailAnswer,
} from './nodes/nodes.controller.js';
export {
  /** @deprecated Use `NodeReport`. */
  type NodeReport as NodeView,
} from './nodes/node-report.js';
export {
  /** @deprecated Use `EntryResponse`. */
  type EntryResponse as EntryAnswer,
} from './store/keys.controller.js';
export {
  /** @deprecated Use `DifferenceResponse`. */
  type DifferenceResponse as DifferenceAnswer,
} from './store/partitions.controller.js';
