/**
 * Caches encoded and decoded nodes. A node's info is constant for its incarnation and appears in most
 * messages. Each is encoded once, and equal bytes decode to one shared object. Bounded, because peers fill it
 * (W5).
 */
import type { NodeInfo } from '@nest-cluster/protocol';
import type { ByteReader } from './byte-reader.js';
import { KNOWN_NODES_MAX } from './limits.js';

interface Known {
  readonly bytes: Uint8Array;
  readonly node: NodeInfo;
}

export class NodeCache {
  private readonly written = new WeakMap<NodeInfo, Uint8Array>();
  /** By some of their bytes. Oldest first. */
  private readonly read = new Map<number, Known>();

  bytesOf(node: NodeInfo): Uint8Array | undefined {
    return this.written.get(node);
  }

  wrote(node: NodeInfo, bytes: Uint8Array): void {
    this.written.set(node, bytes);
  }

  /** Consumes the next node and returns it, if its bytes are cached. */
  take(reader: ByteReader): NodeInfo | undefined {
    const known = this.read.get(reader.cacheKey());
    return known && reader.takes(known.bytes) ? known.node : undefined;
  }

  /** `key`: result of `reader.cacheKey()` before the node was read. */
  learn(key: number, bytes: Uint8Array, node: NodeInfo): NodeInfo {
    const shared = Object.freeze(node);
    this.read.delete(key);
    this.read.set(key, { bytes, node: shared });
    if (this.read.size > KNOWN_NODES_MAX) {
      const [oldest] = this.read.keys();
      if (oldest !== undefined) this.read.delete(oldest);
    }
    this.written.set(shared, bytes);
    return shared;
  }
}
