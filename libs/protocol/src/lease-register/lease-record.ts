/** The record of a lease, as another system stores it, and the changes to it. */

/** Tokens are smaller than this, so each is an exact number (L3). */
export const TOKEN_LIMIT = Number.MAX_SAFE_INTEGER;

/** A node in one run. A restarted node with the same name is a different holder. */
export interface LeaseHolder {
  /** Name of the node. */
  readonly name: string;
  /** Incarnation of the node; empty if other software wrote the record. */
  readonly incarnation: string;
}

/** The record of a lease. */
export interface LeaseRecord {
  /** Changes with every write. Used for compare-and-swap, and to detect renewals. */
  readonly version: string;
  /** Null if it was released, never held, or emptied by others. */
  readonly holder: LeaseHolder | null;
  /** The last holder released it after its work had ended, so the next one may take it at once. */
  readonly isGivenBack: boolean;
  /** Fencing token of the last term; 0 if there was none, `Infinity` if it is not a whole number below 2^53. */
  readonly token: number;
  /** Time for which others must wait after a renewal, in milliseconds; 0 if unknown. */
  readonly durationMs: number;
  /** The era in which it was written. Undefined if the register has no eras. */
  readonly era?: string | undefined;
  /**
   * Changes with every acquisition, renewal and release, but not when other programs change the record. Only
   * needed if they do.
   */
  readonly renewal?: string | undefined;
  /** The text of `LeaseChange.voters`. Undefined if the last change had none. */
  readonly voters?: string | undefined;
  /** Nodes that talk only to this engine have written it. */
  readonly excludesMesh?: boolean;
  /** The cluster is new: this is its first record, or one of its first seconds. 0.8.0 does not note that. */
  readonly isFirst?: boolean;
  /** For the register: what it needs to replace this record. */
  readonly source?: unknown;
}

/** A new record, to be stored in place of another one. */
export interface LeaseChange {
  /** The record to replace; null if there must be none. */
  readonly base: LeaseRecord | null;
  /** The era of the last read. The change must be refused in any other. Undefined without eras. */
  readonly era: string | undefined;
  /** Null to release the lease. */
  readonly holder: LeaseHolder | null;
  /** Fencing token of the term. */
  readonly token: number;
  /** Time for which others must wait after this change, in milliseconds. */
  readonly durationMs: number;
  /** The record gets a format that no node of a mesh takes. */
  readonly excludesMesh?: boolean;
  /** With `excludesMesh`: the cluster is new. */
  readonly isFirst?: boolean;
  /** The list of voters: about 60 bytes for each. With a register that does not store it, the nodes are counted. */
  readonly voters?: string | undefined;
}
