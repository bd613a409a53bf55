/** What a node consists of. A new feature is a folder, and one line here. */
import { Cluster } from '../membership/cluster.js';
import { ClusterEvents } from '../node/events/cluster-events.js';
import { EventDispatcher } from '../node/events/event-dispatcher.js';
import type { ClusterOptions } from '../options/cluster-options.js';
import { NodeReporter } from '../membership/node-reporter.js';
import { HandlerExplorer } from '../node/events/handler.explorer.js';
import { readOptions, type ResolvedOptions } from '../options/resolve-options.js';
import { ClusterWarnings } from '../node/warnings/warnings.js';
import { HANDLER_INSTANCES, OWN_CLUSTER, OWN_EVENTS } from '../node/tokens.js';
import { SharedLimits } from '../node/warnings/shared-limits.js';
import { LEADERSHIP } from '../leadership/feature.js';
import { BUS } from '../messages/feature.js';
import { COORDINATION } from '../coordination/feature.js';
import { VOTERS } from '../mesh/voters/feature.js';
import { ELECTIONS } from '../elections/feature.js';
import { DISK } from '../mesh/disk/feature.js';
import { STORE } from '../store/feature.js';
import { DISCOVERY } from '../mesh/discovery/feature.js';
import { LOCKS } from '../locks/feature.js';
import { RATE_LIMITER } from '../rate-limits/feature.js';
import { CRONS } from '../jobs/feature.js';
import { DEPUTIES } from '../deputies/feature.js';
import { OWNERS } from '../owners/feature.js';
import { TRIGGERS } from '../leader-work/feature.js';
import { LocalNode } from '../node/local-node.js';
import type { Feature } from '../node/node-part.js';
import { HTTP } from '../node/http/feature.js';
import type { Environment } from '../backend/cluster-strategy.js';
import { MESH } from '../mesh/feature.js';
import { BACKENDS } from './backends.js';
import { ENGINE } from '../engine/feature.js';
// Typings keep only such lines, and need them for the options that these features add.
export type { ELECTIONS } from '../elections/feature.js';
export type { DISCOVERY } from '../mesh/discovery/feature.js';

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
