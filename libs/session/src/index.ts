export { ClusterSessions, type ClusterSessionsOptions } from './cluster-sessions.js';
export type { WebSession } from './host/session-text.js';
