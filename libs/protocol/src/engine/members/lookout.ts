/**
 * Finds the nodes to report before their sessions are swept (G5, G6). A node counts as killed if its heartbeat is late and it has had no
 * connection for a while, and as frozen when its session has run out. Neither proves that it has ended, so the report frees nothing (G11).
 *
 * Each node lists the sessions just after the heartbeat of one other node is due, its ward. It alerts the others if that node is gone.
 */
import type { Incarnation } from '../../node.js';
import type { MemberRecord, MembersContext } from './machine.js';
import type { Peers } from './peers.js';
import { BEATS, type Session } from './session.js';

/** A heartbeat is late after this time, in milliseconds. */
const LATE_MS = 250;
/** A running node replaces a lost connection within this time, in milliseconds. */
const UNPLUGGED_MS = 500;
/** A listing comes so long after the moment that it must show, in milliseconds. */
const MARGIN_MS = 10;

/** A late heartbeat, in monotonic times. */
interface Doubt {
  /** The last heartbeat was not earlier than this. */
  readonly renewedAt: number;
  readonly expiresAt: number;
  unpluggedAt: number | undefined;
}

export class Lookout {
  private doubts = new Map<Incarnation, Doubt>();
  private ward: Incarnation | undefined;
  private hearsSince = Infinity;

  constructor(
    private readonly context: MembersContext,
    private readonly session: Session,
    private readonly peers: Peers,
  ) {}

  /** What has ended the subscription of this node may have ended those of all. */
  noteHearing(isHearing: boolean): void {
    this.hearsSince = isHearing ? Math.min(this.hearsSince, this.context.now.mono) : Infinity;
  }

  takeSessions(leftMsByEntry: ReadonlyMap<string, number>): void {
    const { now, self, sessionMs } = this.context;
    const before = this.doubts;
    const records = this.peers.listWatched();
    const punctual = new Map<Incarnation, number>();
    this.doubts = new Map();
    for (const record of records) {
      const node = record.node.incarnation;
      const leftMs = leftMsByEntry.get(node);
      const dueMs = (leftMs ?? -Infinity) - record.sessionMs + record.sessionMs / BEATS + LATE_MS;
      if (leftMs === undefined) this.judgeMissing(node, before.get(node));
      else if (dueMs < 0) this.judgeLate(record, leftMs, before.get(node));
      else {
        punctual.set(node, dueMs);
        this.peers.withdrawReport(node);
      }
    }
    const ring = [...punctual.keys(), ...this.doubts.keys()].sort();
    this.ward = ring.find((node) => node > self.incarnation) ?? ring[0];
    if (this.ward === undefined) return;
    const beatMs = sessionMs / BEATS;
    this.session.planListing(now.mono + Math.min(punctual.get(this.ward) ?? beatMs, 2 * beatMs) + MARGIN_MS);
  }

  takeConnection(node: Incarnation, mayBeConnected: boolean): void {
    const { now, effects } = this.context;
    const doubt = this.doubts.get(node);
    if (doubt === undefined) return;
    if (mayBeConnected) return void (doubt.unpluggedAt = undefined);
    if (doubt.unpluggedAt === undefined && node === this.ward) effects.push({ type: 'alert' });
    doubt.unpluggedAt ??= now.mono;
    const reportAt = doubt.unpluggedAt + UNPLUGGED_MS;
    if (now.mono < reportAt) this.session.planListing(reportAt);
    else if (this.isWitnessed(doubt)) this.peers.reportEarly(node);
  }

  private judgeMissing(node: Incarnation, doubt: Doubt | undefined): void {
    // A session that is missing before its time was lost by the engine.
    const hasRunOut = doubt !== undefined && this.context.now.mono >= doubt.expiresAt - LATE_MS;
    if (hasRunOut && this.isWitnessed(doubt)) this.peers.reportEarly(node);
  }

  private judgeLate({ node, sessionMs }: MemberRecord, leftMs: number, before: Doubt | undefined): void {
    const { now, effects } = this.context;
    const expiresAt = now.mono + leftMs;
    const isSameBeat = before !== undefined && expiresAt - before.expiresAt < LATE_MS;
    const doubt: Doubt = {
      renewedAt: this.session.listedAt + leftMs - sessionMs,
      expiresAt,
      unpluggedAt: isSameBeat ? before.unpluggedAt : undefined,
    };
    if (this.peers.isReportedEarly(node.incarnation) || !this.isWitnessed(doubt)) return;
    this.doubts.set(node.incarnation, doubt);
    effects.push({ type: 'askConnection', node: node.incarnation });
    this.session.planListing(expiresAt + MARGIN_MS);
  }

  /** After an outage, the nodes return at different times. So the last heartbeat must be later than the last break of this node (G6). */
  private isWitnessed({ renewedAt }: Doubt): boolean {
    return renewedAt > Math.max(this.context.now.mono - this.session.steadyMs, this.hearsSince);
  }
}
