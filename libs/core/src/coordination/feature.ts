import type { Feature } from '../node/node-part.js';
import { Decisions } from './decisions.js';
import { ClusterClock } from './cluster-clock.js';
import { ClockWatch } from './clock-watch.js';
import { StoreClock } from './store-clock.js';
import { STORE_RUNTIME } from '../node/tokens.js';

export const COORDINATION: Feature = {
  providers: [
    Decisions,
    ClusterClock,
    StoreClock,
    { provide: STORE_RUNTIME, inject: [StoreClock], useFactory: ({ runtime }: StoreClock) => runtime },
    ClockWatch,
  ],
};
