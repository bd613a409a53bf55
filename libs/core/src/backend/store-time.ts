import type { Runtime } from '../support/runtime.js';

/** The time by which entries expire and concurrent writes are ordered. It is the same on all nodes (S16). */
export interface StoreTime {
  /** Its wall clock shows this time. */
  readonly runtime: Runtime;
  /** Until then, it is only the clock of this node, by which no entry may be removed or get its expiry. */
  readonly isKnown: boolean;
  /** Calls `act` when it is known, within a few seconds. `isAlone`: there is no other node to ask. */
  whenKnown(act: () => void, isAlone?: boolean): void;
}
