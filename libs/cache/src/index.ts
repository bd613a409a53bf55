export { ClusterKeyv, type ClusterKeyvOptions } from './cluster-keyv.js';
export { ClusterCacheLoader, type LoadedCache } from './cluster-cache-loader.js';
