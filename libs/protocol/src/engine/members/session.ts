/** Renews the session of this node, lists those of all nodes, and knows for how long the engine has answered without a break. */
import { invariant } from '../../error.js';
import { elapsedMs, type Instant } from '../../instant.js';
import type { MembersContext } from './machine.js';

/** Number of renewals in one session. */
export const BEATS = 5;

export class Session {
  /** Set while the next listing should not wait for its turn. */
  isCurious = true;
  /** Monotonic time at which the last listing was sent. */
  listedAt = 0;
  private readonly beatMs: number;
  private renewAt = 0;
  private renewals = 0;
  private isListing = false;
  private listAt = Infinity;
  /** The listing that is under way may be older than an alert. */
  private isAlerted = false;
  /** The clocks before the last renewal, and before the last one that succeeded. */
  private sent: Instant | undefined;
  private confirmed: Instant | undefined;
  private steadySince = Infinity;

  constructor(private readonly context: MembersContext) {
    this.beatMs = context.sessionMs / BEATS;
  }

  get nextDeadline(): number {
    const staleAt = (this.confirmed?.mono ?? Infinity) + (BEATS - 1) * this.beatMs;
    return Math.min(this.renewAt, this.listAt, staleAt > this.context.now.mono ? staleAt : Infinity);
  }

  /** An outage ends all sessions. Only a node that has reached the engine for a whole session may judge another one (G6). */
  get steadyMs(): number {
    return this.isOnTime ? this.context.now.mono - this.steadySince : -Infinity;
  }

  /** No node can have found the session missing for lack of renewals. Both clocks count, because the machine may have been suspended. */
  isFresh(now: Instant): boolean {
    return this.confirmed !== undefined && elapsedMs(this.confirmed, now) < (BEATS - 1) * this.beatMs;
  }

  noteBreak(): void {
    this.steadySince = Infinity;
  }

  tick(): void {
    const { now, effects } = this.context;
    if (now.mono >= this.listAt) this.beginListing();
    if (now.mono < this.renewAt) return;
    this.renewAt = Infinity;
    this.sent = now;
    effects.push({ type: 'renewSession' });
  }

  takeRenewal(isDone: boolean): void {
    const { now } = this.context;
    invariant(this.renewAt === Infinity, 'a session has one renewal at a time, and one answer to each');
    if (!isDone || !this.isOnTime) this.noteBreak();
    this.renewAt = isDone ? (this.sent ?? now).mono + this.beatMs : now.mono + this.beatMs / 4;
    if (!isDone) return;
    this.confirmed = this.sent;
    this.steadySince = Math.min(this.steadySince, now.mono);
    const isTurn = ++this.renewals % 2 === 0 && this.listAt === Infinity;
    if (isTurn || this.isCurious) this.beginListing();
  }

  /** The earliest plan counts. Each listing ends all plans. */
  planListing(at: number): void {
    this.listAt = Math.min(this.listAt, at);
  }

  takeAlert(): void {
    this.isAlerted = this.isListing;
    this.beginListing();
  }

  beginListing(): void {
    this.listAt = Infinity;
    if (this.isListing) return;
    this.isListing = true;
    this.listedAt = this.context.now.mono;
    this.context.effects.push({ type: 'listSessions' });
  }

  endListing(): void {
    invariant(this.isListing, 'only a listing of the sessions that is under way is answered');
    this.isListing = false;
    if (this.isAlerted) this.planListing(this.context.now.mono);
    this.isAlerted = false;
  }

  private get isOnTime(): boolean {
    return this.confirmed !== undefined && elapsedMs(this.confirmed, this.context.now) < 2 * this.beatMs;
  }
}
