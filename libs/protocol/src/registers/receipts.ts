/**
 * The calls behind the latest changes (K5). Receipts are replicated with their changes, so a leader that has the effect of a call also
 * recognizes its repetition.
 */
import { Fifo } from '../fifo.js';
import type { Incarnation } from '../node.js';
import type { Receipt, ReceiptList } from './message.js';

/** A call is not repeated after so many later changes. Its outcome stays unknown. */
export const RECEIPTS_MAX = 16_384;

export class Receipts {
  private after: number;
  private readonly order = new Fifo<Receipt>();
  private readonly byCaller = new Map<Incarnation, Map<number, Receipt>>();

  constructor({ after, all }: ReceiptList) {
    this.after = after;
    for (const receipt of all) this.add(receipt);
  }

  get list(): ReceiptList {
    const all = [...this.byCaller.values()].flatMap((calls) => [...calls.values()]);
    return { after: this.after, all: all.sort((one, other) => one.version - other.version) };
  }

  add(receipt: Receipt): void {
    const calls = this.byCaller.get(receipt.caller) ?? new Map<number, Receipt>();
    this.byCaller.set(receipt.caller, calls.set(receipt.call, receipt));
    this.order.push(receipt);
    const oldest = this.order.size > RECEIPTS_MAX ? this.order.shift() : undefined;
    if (oldest !== undefined) this.drop(oldest);
  }

  /** The version in which a call was executed that began after `since`. */
  find(caller: Incarnation, call: number, since: number): number | 'never' | 'forgotten' {
    return this.byCaller.get(caller)?.get(call)?.version ?? (since >= this.after ? 'never' : 'forgotten');
  }

  private drop({ caller, call, version }: Receipt): void {
    const calls = this.byCaller.get(caller);
    calls?.delete(call);
    if (calls?.size === 0) this.byCaller.delete(caller);
    this.after = version;
  }
}
