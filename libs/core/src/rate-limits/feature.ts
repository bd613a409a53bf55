import type { Feature } from '../node/node-part.js';
import { OWN_RATE_LIMITER } from '../node/tokens.js';
import { ClusterRateLimiter } from './cluster-rate-limiter.js';
import { RateEntries } from './rate-entries.js';

export const RATE_LIMITER: Feature = {
  providers: [RateEntries],
  offers: [OWN_RATE_LIMITER, ClusterRateLimiter],
};
