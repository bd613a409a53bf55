/**
 * The calls behind the latest changes (K5). Receipts are replicated with their changes, so a leader that has the effect of a call also
 * recognizes its repetition.
 */
import type { Incarnation } from '../node.js';
import type { Receipt, ReceiptList } from './message.js';

/** A call is not repeated after so many later changes. Its outcome stays unknown. */
export const RECEIPTS_MAX = 16_384;

export class Receipts {
  private after: number;
  /** A ring with one array for each field. Objects would live just long enough to burden the garbage collector. */
  private readonly callers: Incarnation[] = [];
  private readonly calls: number[] = [];
  private readonly versions: number[] = [];
  private next = 0;

  constructor({ after, all }: ReceiptList) {
    this.after = after;
    for (const receipt of all) this.add(receipt);
  }

  get list(): ReceiptList {
    const all = this.callers.map((caller, at) => ({
      caller,
      call: this.calls[at] as number,
      version: this.versions[at] as number,
    }));
    return { after: this.after, all: [...all.slice(this.next), ...all.slice(0, this.next)] };
  }

  add({ caller, call, version }: Receipt): void {
    const { next } = this;
    this.after = this.versions[next] ?? this.after;
    this.callers[next] = caller;
    this.calls[next] = call;
    this.versions[next] = version;
    this.next = (next + 1) % RECEIPTS_MAX;
  }

  /** The version in which a call was executed that began after `since`. Repetitions are rare, so there is no index. */
  find(caller: Incarnation, call: number, since: number): number | 'never' | 'forgotten' {
    const { calls } = this;
    for (let at = calls.indexOf(call); at >= 0; at = calls.indexOf(call, at + 1))
      if (this.callers[at] === caller) return this.versions[at] as number;
    return this.reachBackTo(since) ? 'never' : 'forgotten';
  }

  reachBackTo(version: number): boolean {
    return version >= this.after;
  }
}
