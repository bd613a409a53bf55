import type { Feature } from '../../node/node-part.js';
import { VoterLifecycle } from './voter-lifecycle.js';
import { LossReporter } from './loss-reporter.js';

export const VOTERS: Feature = { providers: [VoterLifecycle, LossReporter] };
