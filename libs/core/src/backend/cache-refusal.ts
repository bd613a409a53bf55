import { ClusterError } from '@nest-cluster/protocol';

/** A mesh has stored an empty value in place of a cache's value. A delete would uncover older values that are still on their way. */
export class CacheRefusal extends ClusterError {
  constructor() {
    super(
      'CLUSTER_STORE_BUSY',
      'this node writes faster than the links to the other nodes carry, so the cache is left without this value',
    );
  }
}
