import type { Feature } from '../../node/node-part.js';
import { OWN_DISCOVERY } from '../../node/tokens.js';
import { ClusterDiscovery, DiscoveryLoop } from './cluster-discovery.js';
import { DiscoveryLifecycle } from './discovery-lifecycle.js';
import { TIMER_MAX_MS } from '../../support/runtime.js';
import { DEFAULTS } from '../../options/defaults.js';

export const DISCOVERY: Feature = {
  providers: [DiscoveryLifecycle],
  offers: [OWN_DISCOVERY, ClusterDiscovery, DiscoveryLoop],
  options: (reader) => ({
    discoveryIntervalMs: reader.integer(
      reader.at('discoveryIntervalMs', 'CLUSTER_DISCOVERY_INTERVAL_MS'),
      100,
      TIMER_MAX_MS,
      DEFAULTS.discoveryIntervalMs,
    ),
  }),
};

declare module '../../options/resolve-options.js' {
  interface FeatureOptions {
    /** As in `ClusterOptions`. */
    readonly discoveryIntervalMs: number;
  }
}
