import type { Feature } from '../node/node-part.js';
import { OWN_CRONS } from '../tokens.js';
import { ClusterCrons } from './cluster-crons.js';
import { CronJobs } from './cron-jobs.js';

export const CRONS: Feature = { providers: [CronJobs], offers: [OWN_CRONS, ClusterCrons] };
