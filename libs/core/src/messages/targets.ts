/** Targets of requests: a node by name, the leader, or the node of a key. */
import { checkKey } from '../codecs/store-key.js';
import { ROUTE_KEY_BYTES_MAX } from '../codecs/bus-format.js';

/** Pass this as the target of a request to send it to whichever node leads. */
export const LEADER = Symbol('the node that leads');

/** The target of a request that goes to the node which is responsible for a key. `keyOf()` creates it. */
export class KeyTarget {
  constructor(/** The key. */ readonly key: string) {}
}

/** Target of a request: the name of a node, `LEADER`, or `keyOf(key)`. */
export type RequestTarget = string | typeof LEADER | KeyTarget;

/**
 * The node that is responsible for this key, among those that handle the topic. Requests with the same key go
 * to the same node as long as the live nodes do not change. If one of n nodes joins or leaves, 1/n of the
 * keys move. This is not a lock: while nodes see different members, two nodes may receive requests for one
 * key. Throws `CLUSTER_KEY_INVALID` unless the key has 1 to 1,024 bytes.
 */
export function keyOf(key: string): KeyTarget {
  checkKey(key, ROUTE_KEY_BYTES_MAX);
  return new KeyTarget(key);
}
