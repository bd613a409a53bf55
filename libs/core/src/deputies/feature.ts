/** Processes of different kinds each run the leader-only methods that only they have. */
import type { Feature } from '../node/node-part.js';
import { Appointments } from './appointments.js';
import { DeputyNode } from './deputy-node.js';
import { MethodAges } from './method-ages.js';

export const DEPUTIES: Feature = { providers: [MethodAges, Appointments, DeputyNode] };
