import type { Feature } from '../node/node-part.js';
import { Elections } from './elections.js';

export const ELECTIONS: Feature = { providers: [Elections] };
