/**
 * Counts rejections by reason, and reports each reason at most once per second, so a flood of malicious input
 * cannot flood the log (W5).
 */
import type { RejectReason } from '../../backend/transport.js';

const NOTICE_MS = 1_000;

export interface Rejection {
  readonly reason: RejectReason;
  /** Details of the latest rejection. */
  readonly detail: string;
  /** Number of rejections since the last report. */
  readonly count: number;
}

interface Tally {
  total: number;
  unreported: number;
  detail: string;
  quietUntil: number;
}

export class Rejections {
  private readonly tallies = new Map<RejectReason, Tally>();

  add(reason: RejectReason, detail: string): void {
    const tally = this.tallies.get(reason) ?? { total: 0, unreported: 0, detail, quietUntil: -Infinity };
    tally.total++;
    tally.unreported++;
    tally.detail = detail;
    this.tallies.set(reason, tally);
  }

  /** Time of the next report; Infinity when there is none. */
  nextDeadline(): number {
    let earliest = Infinity;
    for (const tally of this.tallies.values()) {
      if (tally.unreported > 0) earliest = Math.min(earliest, tally.quietUntil);
    }
    return earliest;
  }

  /** Returns the due reports. */
  take(now: number): Rejection[] {
    const due: Rejection[] = [];
    for (const [reason, tally] of this.tallies) {
      if (tally.unreported === 0 || now < tally.quietUntil) continue;
      due.push({ reason, detail: tally.detail, count: tally.unreported });
      tally.unreported = 0;
      tally.quietUntil = now + NOTICE_MS;
    }
    return due;
  }

  totals(): Partial<Record<RejectReason, number>> {
    const totals: Partial<Record<RejectReason, number>> = {};
    for (const [reason, { total }] of this.tallies) totals[reason] = total;
    return totals;
  }
}
