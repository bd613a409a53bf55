/** What calls leader-only methods without a caller: terms, events and timers. Each asks the term before it calls. */
import type { Feature } from '../node/node-part.js';
import { AwaitedRuns } from './awaited-runs.js';
import { HoldRecord } from './hold-record.js';
import { ListenerRecords } from './listener-records.js';
import { Listeners } from './listeners.js';
import { NestTimers } from './nest-timers.js';
import { Positions } from './positions.js';
import { RunRequests } from './run-requests.js';
import { StartRuns } from './start-runs.js';
import { Subjects } from './subjects.js';
import { Tasks } from './tasks.js';
import { Timeouts } from './timeouts.js';
import { TimerJobs } from './timer-jobs.js';

export const TRIGGERS: Feature = {
  providers: [
    HoldRecord,
    Tasks,
    Subjects,
    ListenerRecords,
    Positions,
    Listeners,
    StartRuns,
    RunRequests,
    AwaitedRuns,
    Timeouts,
    TimerJobs,
    NestTimers,
  ],
};
