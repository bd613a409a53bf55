/** The entry of the store that says that an election is open. It is a stored format. */
import { isRecord } from '../support/unknown-value.js';

export interface Opening {
  /** Tells this opening from earlier and later ones of the same name. */
  readonly id: string;
  /** The incarnation that goes first. */
  readonly first?: string;
  /**
   * The opener knew of no earlier leader, so the first node may skip the wait for a lease (L21). `unwatched`: the opener had just started,
   * and may have missed one.
   */
  readonly news?: 'watched' | 'unwatched';
  /** The election is closed. This entry stays while its last leader may still lead, and for good if its pattern has no such entry yet. */
  readonly isClosed?: true;
}

/** Undefined for a missing entry, and for one that the cluster has not written. */
export function readOpening(value: unknown): Opening | undefined {
  return isRecord(value) && typeof value['id'] === 'string' ? (value as unknown as Opening) : undefined;
}

export function isOpen(opening: Opening | undefined): opening is Opening {
  return opening !== undefined && opening.isClosed !== true;
}
