/**
 * Decides when the survivors of a lost majority recover without an operator (V8). That a process has ended is never enough: before
 * its end, it may have admitted others that this node has not met. So both rules ask discovery whether any other node runs.
 */
import type { Incarnation } from '../node.js';
import type { LostMajority } from '../options.js';
import type { Contacts } from './contacts.js';

/** Time for which discovery must list exactly the survivors, in milliseconds. */
const SURVIVORS_MS = 30_000;

export class LostMajorityWatch {
  /** Monotonic times of the first answers since which each rule holds. */
  private aloneSince = Infinity;
  private replacedSince = Infinity;

  constructor(
    private readonly self: Incarnation,
    private readonly contacts: Contacts,
    private readonly mode: LostMajority,
    private readonly leaseMs: number,
  ) {}

  /** There is a quorum. */
  reset(): void {
    this.aloneSince = Infinity;
    this.replacedSince = Infinity;
  }

  /**
   * Called for each answer of discovery without a quorum. Returns true if the missing voters count as ended.
   *
   * @param isReplaced as many new nodes are up as voters are missing
   */
  answered(isReplaced: boolean, now: number): boolean {
    const { contacts } = this;
    const isAlone = this.mode === 'discovery' && contacts.listsExactlyMembers(this.self);
    this.aloneSince = isAlone ? Math.min(this.aloneSince, now) : Infinity;
    this.replacedSince =
      isReplaced && contacts.silent().length === 0 ? Math.min(this.replacedSince, now) : Infinity;
    return now - this.aloneSince >= SURVIVORS_MS || now - this.replacedSince >= this.leaseMs;
  }
}
