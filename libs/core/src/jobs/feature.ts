import type { Feature } from '../node/node-part.js';
import { OWN_CRONS } from '../node/tokens.js';
import { ClusterCrons } from './cluster-crons.js';
import { CronJobs } from './running/cron-jobs.js';
import { IndexedSchedules } from './storing/indexed/indexed-schedules.js';
import { JobBackup } from './storing/job-backup.js';
import { JobPlacement } from './placing/job-placement.js';
import { RecordCache } from './storing/record-cache.js';
import { RUN_HISTORY } from './storing/run-history.js';
import { JobStatus } from './reporting/job-status.js';
import { JobUpkeep } from './job-upkeep.js';
import { JobWarnings } from './reporting/job-warnings.js';
import { JobListeners } from './reporting/job-listeners.js';
import { RunCatalog } from './history/run-catalog.js';
import { RunLogAccess } from './history/run-log-access.js';
import { RunKeeper } from './history/run-keeper.js';
import { RunWriters } from './history/run-writers.js';
import { RunSearch } from './history/run-search.js';
import { RunEraser } from './history/run-eraser.js';
import { RunPruner } from './history/run-pruner.js';
import { HistoryUpkeep } from './history/history-upkeep.js';

export const CRONS: Feature = {
  providers: [
    IndexedSchedules,
    RecordCache,
    JobPlacement,
    CronJobs,
    JobStatus,
    JobWarnings,
    JobUpkeep,
    JobListeners,
    JobBackup,
    RunCatalog,
    RunLogAccess,
    RunKeeper,
    { provide: RUN_HISTORY, useExisting: RunKeeper },
    RunWriters,
    RunSearch,
    RunEraser,
    RunPruner,
    HistoryUpkeep,
  ],
  offers: [OWN_CRONS, ClusterCrons],
};
