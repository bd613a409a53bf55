export { ANY_NODE, ClusterClient, type ClusterClientOptions } from './cluster-client.js';
export { ClusterContext } from './cluster-context.js';
export { CLUSTER_TRANSPORT, ClusterServer, type ClusterServerOptions } from './cluster-server.js';
