import type { Feature } from '../node/node-part.js';
import { OWN_DISCOVERY } from '../tokens.js';
import { ClusterDiscovery } from './cluster-discovery.js';
import { DiscoveryLifecycle } from './discovery-lifecycle.js';

export const DISCOVERY: Feature = {
  providers: [DiscoveryLifecycle],
  offers: [OWN_DISCOVERY, ClusterDiscovery],
};
