import type { Feature } from '../node/node-part.js';
import { OWN_BUS } from '../node/tokens.js';
import { ClusterBus } from './cluster-bus.js';
import { EphemeralEntries } from '../channels/ephemeral/ephemeral-entries.js';
import { BusLifecycle } from './bus-lifecycle.js';
import { SharedEvents } from './shared-events.js';
import { BusInternals } from './bus-internals.js';

export const BUS: Feature = {
  providers: [EphemeralEntries, BusInternals, BusLifecycle, SharedEvents],
  offers: [OWN_BUS, ClusterBus],
};
