/**
 * Versions of the wire protocol. The bytes of a released version never change (see `stored/`). A new message or field needs
 * a new version, and a codec writes it only if `writer.protocol` allows it.
 */
import type { NodeInfo } from '@nest-cluster/protocol';

export interface Versions {
  readonly min: number;
  readonly max: number;
}

/** The versions that this release speaks. */
export const VERSIONS: Versions = { min: 7, max: 7 };

/** The version of the link between two nodes. Both ends get the same result. */
export function linkVersion(self: NodeInfo, peer: NodeInfo | undefined): number {
  return Math.min(self.protocol ?? VERSIONS.min, peer?.protocol ?? VERSIONS.min);
}
