/**
 * The gate proves that a missing record was not lost within the last lease, so that a new name need not wait (L21). It is one more record,
 * which is written closed, and opened by a node that has seen that very version for a whole lease. A new era or the loss of all records
 * closes it. A system without eras may lose its last writes and keep the gate, so it has none.
 *
 *   the record is                  a node
 *   missing, or of another era     writes it closed
 *   closed                         opens it once it has seen this version for a lease
 *   open                           reads it again after a lease
 */
import { outlasting } from '../instant.js';
import type { LeaseChange, LeaseRecord } from './lease-record.js';

const CLOSED = { name: '', incarnation: '' };

/** A record, and the era of the server that has answered. */
export interface GateReading {
  /** Null if it is missing. */
  readonly lease: LeaseRecord | null;
  /** Undefined if the system has no eras. */
  readonly era?: string | undefined;
}

/** What the keeper of the gate does before it reads again. */
export type GateStep =
  { readonly type: 'write'; readonly change: LeaseChange } | { readonly type: 'wait'; readonly ms: number };

/** The gate, as one node keeps it. */
export class NameGate {
  private closed: { readonly version: string; readonly era: string; readonly seenAt: number } | undefined;

  constructor(private readonly leaseMs: number) {}

  /** Whether no node can hold a lease by a lost record. The gate must have been read after the answer that the record is `missing`. */
  static provesFree(missing: GateReading, { lease, era }: GateReading): boolean {
    return era !== undefined && era === missing.era && lease?.era === era && lease.holder === null;
  }

  /** Takes the answer to a read at this monotonic time. */
  step(gate: GateReading, now: number): GateStep {
    const [{ lease: base, era }, { leaseMs }] = [gate, this];
    if (era === undefined || NameGate.provesFree(gate, gate)) return { type: 'wait', ms: leaseMs };
    const change = { base, era, token: 0, durationMs: Math.max(leaseMs, base?.durationMs ?? 0) };
    if (base?.era !== era) return { type: 'write', change: { ...change, holder: CLOSED } };
    if (this.closed?.version !== base.version || this.closed.era !== era)
      this.closed = { version: base.version, era, seenAt: now };
    const ms = this.closed.seenAt + outlasting(change.durationMs) - now;
    return ms > 0 ? { type: 'wait', ms } : { type: 'write', change: { ...change, holder: null } };
  }
}
