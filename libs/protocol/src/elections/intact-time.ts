/**
 * Since when no register can have been lost (L21). Registers are only lost when a leader of the cluster begins with an incomplete state.
 * No earlier leader renews a session after this node has heard of the current term, so each session that a loss has cut off ends within
 * its time to live from then on.
 *
 * A session that has been visible all the time proves nothing, because a leader may begin with an old copy that has the session, and
 * lacks only the last elections.
 */
export class IntactTime {
  private term: string | undefined;
  private heardAt = Infinity;

  /** A monotonic time. It is infinite while no leader is known. */
  get since(): number {
    return this.term === undefined ? Infinity : this.heardAt;
  }

  /** Returns true if the term is another one than before. */
  noteTerm(term: string | undefined, now: number): boolean {
    if (term === this.term) return false;
    [this.term, this.heardAt] = [term, now];
    return true;
  }
}
