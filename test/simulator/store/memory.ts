/**
 * The words of this phase that a node has received, according to its reported changes. This includes all
 * words that they replaced.
 */
import type { Operations } from './operations.js';

export class Memory {
  /** Words that the current store has, or has replaced. */
  readonly held = new Set<string>();
  /** The true time at which the current store got each of them. */
  readonly heldSince = new Map<string, number>();
  /** All words since the start of the process. */
  readonly ever = new Set<string>();

  constructor(private readonly operations: Operations) {}

  show(words: readonly string[], now: number): void {
    for (const word of this.operations.extend(this.held, words)) {
      this.ever.add(word);
      this.heldSince.set(word, now);
    }
  }

  /** A `keep` has dropped the side of this node. */
  drop(): void {
    this.held.clear();
    this.heldSince.clear();
  }

  startPhase(): void {
    this.drop();
    this.ever.clear();
  }
}
