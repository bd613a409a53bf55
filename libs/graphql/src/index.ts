export { ClusterPubSub } from './cluster-pub-sub.js';
export { SafeClusterPubSub } from './safe-cluster-pub-sub.js';
