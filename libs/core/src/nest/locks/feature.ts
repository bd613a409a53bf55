import type { Feature } from '../node/node-part.js';
import { OWN_LOCKS } from '../tokens.js';
import { ClusterLocks } from './cluster-locks.js';

export const LOCKS: Feature = { providers: [], offers: [OWN_LOCKS, ClusterLocks] };
