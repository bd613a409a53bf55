import type { Feature } from '../node-part.js';
import { ClusterErrorFilter } from './error-filter.js';
import { OpenRequests } from './open-requests.js';
import { ApplicationFilters } from '../../host/application-filters.js';
import { OpenHandlers } from './open-handlers.js';
import { keepTickShape } from '../../host/tick-shape.js';

// The first collections come while the application still loads its modules.
keepTickShape();

export const HTTP: Feature = {
  providers: [ApplicationFilters, ClusterErrorFilter, OpenRequests, OpenHandlers],
};
