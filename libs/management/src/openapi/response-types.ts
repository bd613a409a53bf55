/** The types of the responses, as their schemas describe them. */
import type * as answers from './responses.js';
import type { runOperations } from './run-operations.js';
import type { ValueOf } from './schema.js';
import type { importProgress } from './store-operations.js';

export type ClusterResponse = ValueOf<typeof answers.cluster>;
export type NodeResponse = ValueOf<typeof answers.node>;
export type NodeDetailResponse = ValueOf<typeof answers.nodeDetail>;
export type GroupsResponse = ValueOf<typeof answers.groups>;
export type CronResponse = ValueOf<typeof answers.cron>;
export type SchedulesResponse = ValueOf<typeof answers.schedules>;
export type ScheduleCountsResponse = ValueOf<typeof answers.scheduleCounts>;
export type ElectionsResponse = ValueOf<typeof answers.elections>;
export type LocksResponse = ValueOf<typeof answers.locks>;
export type HistoryResponse = ValueOf<typeof answers.history>;
export type LoadResponse = ValueOf<typeof answers.load>;
export type LoadHistoryResponse = ValueOf<typeof answers.loadHistory>;
export type PartitionResponse = ValueOf<typeof answers.partition>;
export type DifferenceResponse = ValueOf<typeof answers.difference>;
export type KeyPage = ValueOf<typeof answers.keyPage>;
export type EntryResponse = ValueOf<typeof answers.entry>;
export type ProblemBody = ValueOf<typeof answers.problem>;
export type ImportResponse = ValueOf<typeof importProgress>;
export type RunsResponse = ValueOf<typeof runOperations.list.answer.schema>;
export type RunCountsResponse = ValueOf<typeof runOperations.count.answer.schema>;
export type LoadPoint = LoadHistoryResponse['points'][number];
export type LinkTraffic = NodeDetailResponse['links'][number];
export type PartitionReport = NonNullable<PartitionResponse['report']>;
/** The cluster as one node sees it. */
export type NodeReport = Omit<ValueOf<typeof answers.view>, 'at'> & Pick<NodeResponse, 'sees'>;
export type HandlerResponse = SchedulesResponse['handlers'][number];
