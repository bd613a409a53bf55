/** What a node consists of. A new feature is a folder, and one line here. */
import { Cluster } from './cluster.js';
import { ClusterEvents } from './events/cluster-events.js';
import { EventDispatcher } from './events/event-dispatcher.js';
import type { ClusterOptions } from './options/cluster-options.js';
import { NodeReporter } from './node-reporter.js';
import { HandlerExplorer } from './events/handler.explorer.js';
import { readOptions, type ResolvedOptions } from './options/resolve-options.js';
import { ClusterWarnings } from './warnings/warnings.js';
import { HANDLER_INSTANCES, OWN_CLUSTER, OWN_EVENTS } from './tokens.js';
import { SharedLimits } from './warnings/shared-limits.js';
import { LEADERSHIP } from './leadership/feature.js';
import { BUS } from './bus/feature.js';
import { COORDINATION } from './coordination/feature.js';
import { VOTERS } from './mesh/voters/feature.js';
import { ELECTIONS } from './elections/feature.js';
import { DISK } from './mesh/disk/feature.js';
import { STORE } from './store/feature.js';
import { DISCOVERY } from './mesh/discovery/feature.js';
import { LOCKS } from './locks/feature.js';
import { RATE_LIMITER } from './rate-limiter/feature.js';
import { CRONS } from './crons/feature.js';
import { DEPUTIES } from './deputies/feature.js';
import { OWNERS } from './owners/feature.js';
import { TRIGGERS } from './triggers/feature.js';
import { LocalNode } from './node/local-node.js';
import type { Feature } from './node/node-part.js';
import { HTTP } from './http/feature.js';
import type { Environment } from '../ports/cluster-strategy.js';
import { MESH } from './mesh/feature.js';
import { BACKENDS } from './backends.js';
import { ENGINE } from './engine/feature.js';
// Typings keep only such lines, and need them for the options that these features add.
export type { ELECTIONS } from './elections/feature.js';
export type { DISCOVERY } from './mesh/discovery/feature.js';

export const FEATURES: readonly Feature[] = [
  {
    providers: [HandlerExplorer, { provide: HANDLER_INSTANCES, useExisting: HandlerExplorer }],
    offers: [OWN_EVENTS, ClusterEvents, EventDispatcher],
  },
  { providers: [LocalNode, ClusterWarnings, SharedLimits, NodeReporter], offers: [OWN_CLUSTER, Cluster] },
  HTTP,
  LEADERSHIP,
  BUS,
  COORDINATION,
  VOTERS,
  ELECTIONS,
  DEPUTIES,
  DISK,
  STORE,
  DISCOVERY,
  LOCKS,
  RATE_LIMITER,
  CRONS,
  OWNERS,
  TRIGGERS,
  MESH,
  ENGINE,
  BACKENDS,
];

/** Combines given options, environment and defaults. Throws `CLUSTER_OPTIONS_INVALID` with all problems. */
export function resolveOptions(given: ClusterOptions, env: Environment): ResolvedOptions {
  return readOptions(
    given,
    env,
    FEATURES.flatMap(({ options }) => options ?? []),
  );
}
