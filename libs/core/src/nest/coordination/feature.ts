import type { Feature } from '../node/node-part.js';
import { Registers } from '../../planes/index.js';
import { Decisions } from './decisions.js';
import { ClusterClock } from './cluster-clock.js';
import { ClockWatch } from './clock-watch.js';

export const COORDINATION: Feature = { providers: [Registers, Decisions, ClusterClock, ClockWatch] };
