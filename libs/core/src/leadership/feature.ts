import type { Feature } from '../node/node-part.js';
import { OWN_LEADERSHIP } from '../node/tokens.js';
import { ClusterLeadership } from './cluster-leadership.js';
import { LeadershipLifecycle } from './leadership-lifecycle.js';
import { WorkHold } from './work-hold.js';
import { LeaderOnlyExplorer } from './leader-only.explorer.js';
import { MainLeadership } from './main-leadership.js';

export const LEADERSHIP: Feature = {
  providers: [LeadershipLifecycle, LeaderOnlyExplorer, WorkHold],
  offers: [OWN_LEADERSHIP, ClusterLeadership, MainLeadership],
};
