import type { Feature } from '../node/node-part.js';
import { Elections } from './elections.js';
import { TIMER_MAX_MS } from '../../ports/runtime.js';
import { DEFAULTS } from '../options/defaults.js';

export const ELECTIONS: Feature = {
  providers: [Elections],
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
