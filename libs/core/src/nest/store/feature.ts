import type { Feature } from '../node/node-part.js';
import { OWN_STORE } from '../tokens.js';
import { ClusterStore } from './cluster-store.js';
import { ConditionalEntries } from './conditional-entries.js';
import { StoreAccess } from './store-access.js';
import { StoreSubscriptions } from './store-subscriptions.js';
import { StoreBudget } from './store-budget.js';
import { StoreReporter } from './store-reporter.js';
import { StoreLifecycle } from './store-lifecycle.js';

export const STORE: Feature = {
  providers: [
    ConditionalEntries,
    StoreAccess,
    StoreSubscriptions,
    StoreBudget,
    StoreReporter,
    StoreLifecycle,
  ],
  offers: [OWN_STORE, ClusterStore],
};
