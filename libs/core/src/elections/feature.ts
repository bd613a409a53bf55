import type { Feature } from '../node/node-part.js';
import { Elections } from './elections.js';
import { LeaderOffers } from './leader-offers.js';
import { LeaderWarnings } from './leader-warnings.js';
import { YieldingCandidate } from './yielding-candidate.js';
import { TIMER_MAX_MS } from '../support/runtime.js';
import { DEFAULTS } from '../options/defaults.js';

export const ELECTIONS: Feature = {
  providers: [Elections, LeaderOffers, LeaderWarnings, YieldingCandidate],
  options: (reader) => ({
    rebalanceAfterMs: reader.integer(
      reader.at('rebalanceAfterMs', 'CLUSTER_REBALANCE_AFTER_MS'),
      100,
      TIMER_MAX_MS,
      DEFAULTS.rebalanceAfterMs,
    ),
  }),
};

declare module '../options/resolve-options.js' {
  interface FeatureOptions {
    /** As in `ClusterOptions`. */
    readonly rebalanceAfterMs: number;
  }
}
