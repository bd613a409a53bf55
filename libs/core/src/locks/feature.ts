import type { Feature } from '../node/node-part.js';
import { OWN_LOCKS } from '../node/tokens.js';
import { ClusterLocks } from './cluster-locks.js';
import { LockListings } from './lock-listings.js';

export const LOCKS: Feature = { providers: [LockListings], offers: [OWN_LOCKS, ClusterLocks] };
