/**
 * Estimates how slow this node itself is, from 0 (healthy) to 8. A slow node waits longer before it suspects
 * others (M4). After Lifeguard (Dadgar, Phillips, Currey, 2017). Unlike there, a suspicion of this node does not count:
 * if some links are cut, healthy nodes are suspected all the time, and would need 14 s to detect a failure (M3).
 */
const WORST = 8;

export class LocalHealth {
  private score = 0;

  /** Factor for intervals and timeouts. */
  factor(): number {
    return this.score + 1;
  }

  better(): void {
    if (this.score > 0) this.score--;
  }

  worse(): void {
    if (this.score < WORST) this.score++;
  }
}
