/** The count of each client, as the engine has last told it to this node. It shows a block, and the node goes on from it in an outage. */

/** Beyond this memory, the clients with the oldest answers are forgotten. */
const BYTES_MAX = 64 * 1_024 * 1_024;
/** What a client takes besides the text of its count, in this node and in an engine. */
const CLIENT_BYTES = 250;
const SWEEP_MS = 60_000;

export interface LastAnswer {
  /** It takes less memory than the count, which most requests do not need. */
  readonly text: string;
  /** The client has no request left. */
  readonly isSpent: boolean;
  /** The count no longer matters from this time on. */
  readonly until: number;
}

export class LastAnswers {
  private readonly answers = new Map<string, LastAnswer>();
  private bytes = 0;
  private sweptAt = 0;

  constructor(private readonly bytesMax = BYTES_MAX) {}

  get(id: string, now: number): LastAnswer | undefined {
    if (Math.abs(now - this.sweptAt) > SWEEP_MS) this.sweep(now, this.bytesMax);
    const answer = this.answers.get(id);
    return answer !== undefined && answer.until > now ? answer : undefined;
  }

  /** Returns the number of bytes by which the count has grown. */
  set(id: string, answer: LastAnswer, now: number): number {
    const growth = sizeOf(answer) - sizeOf(this.answers.get(id));
    this.answers.delete(id);
    this.answers.set(id, answer);
    this.bytes += growth;
    if (this.bytes > this.bytesMax) this.sweep(now, 0.9 * this.bytesMax);
    return growth;
  }

  private sweep(now: number, bytesMax: number): void {
    this.sweptAt = now;
    const forget = (id: string, answer: LastAnswer): void => {
      this.answers.delete(id);
      this.bytes -= sizeOf(answer);
    };
    for (const [id, answer] of this.answers) if (answer.until <= now) forget(id, answer);
    for (const [id, answer] of this.answers) if (this.bytes > bytesMax) forget(id, answer);
  }
}

function sizeOf(answer: LastAnswer | undefined): number {
  return answer === undefined ? 0 : CLIENT_BYTES + answer.text.length;
}
