/** The last terms of this node between which no other node has led (X8). */
export class Reign {
  /** The token of the last of these terms. */
  last = 0;
  private first = Infinity;
  private isOver = true;

  includes(token: number): boolean {
    return token >= this.first;
  }

  /** A node that was cut off has not seen the other leaders, so it needs a proof that there were none. Tokens are whole numbers. */
  extend(token: number, followsItself: boolean): void {
    if (this.isOver || (token !== this.last + 1 && !followsItself)) this.first = token;
    [this.last, this.isOver] = [token, false];
  }

  noteOtherLeader(token: number): void {
    if (token > this.last) this.isOver = true;
  }
}
