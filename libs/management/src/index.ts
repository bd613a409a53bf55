// Monitoring and control of a cluster over HTTP.
export { ClusterManagementModule, type ManagementAsyncOptions } from './cluster-management.module.js';
export type { ManagementOptions, ManagementRoutes } from './management-options.js';
export type { ProblemBody, ProblemCode } from './http/problem.js';
export type { ClusterResponse, NodeResponse } from './nodes/cluster-report.js';
export type { CommandResponse, NodeDetailResponse } from './nodes/nodes.controller.js';
export type { LinkTraffic, NodeReport } from './nodes/node-report.js';
export type { GroupResponse, GroupsResponse } from './groups/groups.controller.js';
export type { CronResponse } from './crons/crons.controller.js';
export type { ElectionsResponse } from './nodes/elections.controller.js';
export type { LocksResponse } from './locks/locks.controller.js';
export type { HistoryResponse } from './events/history.controller.js';
export type { LoadResponse } from './load/load-readings.js';
export type { PartitionReport, PartitionResponse } from './store/partition-reports.js';
export type { KeyPage } from './store/key-page.js';
export type { EntryResponse } from './store/keys.controller.js';
export type { DifferenceResponse, SideDifference } from './store/partitions.controller.js';
export * from './deprecated.js';
export type { SchedulesResponse } from './crons/schedules.controller.js';
