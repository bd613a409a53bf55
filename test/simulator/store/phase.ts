/** A part of a run with keys of its own, and the events that limit what its checkers may expect. */
export class Phase {
  /** A client cleared the store. */
  wasCleared = false;
  /** A scenario made a choice, so the writes of a side may be dropped (P4). */
  wasChosen = false;
  /** Words that a `keep` has written again over changes of the dropped side. No earlier operation has seen that write (P4). */
  readonly restored = new Set<string>();
  /** The network lost, duplicated or delayed frames for other reasons than a partition. */
  hadFaults = false;

  constructor(
    /** The prefix of all keys. */
    readonly number: number,
    /** The resolver combines the words of concurrent writes. */
    private readonly union: boolean,
  ) {}

  /** Whether the key belongs to this phase. */
  isCurrent(key: string): boolean {
    return key.startsWith(`${this.number}.`);
  }

  /** Whether the key is never deleted and does not expire. */
  isLasting(key: string): boolean {
    return this.isCurrent(key) && !this.wasCleared && !key.includes('.brief');
  }

  /** Whether only scenarios that count changes write this key. */
  isCounted(key: string): boolean {
    return this.isCurrent(key) && key.includes('.brief-');
  }

  /** Whether all concurrent writes of this key are visible. */
  isWhole(key: string): boolean {
    return this.isLasting(key) && (this.union || key.includes('.fresh'));
  }
}
