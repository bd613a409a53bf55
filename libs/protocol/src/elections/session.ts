/**
 * The session of this node: one register with a time to live, which it renews. All elections that the node has won belong to it,
 * so they need no renewals of their own. Other nodes take them over when the session has ended.
 */
import { invariant } from '../error.js';
import type { Instant } from '../instant.js';
import { isHeld, NO_LEASE, type Lease } from '../machine.js';
import { createHolder, type Holder, type HolderInput } from '../registers/holder.js';
import type { RegisterOperation, RegisterOutcome } from '../registers/message.js';
import type { ElectionContext } from './context.js';
import { SESSIONS, type ElectionOperation, type ElectionOutcome, type SessionContent } from './machine.js';

/** Number of renewals in one time to live. A session survives the election of the next leader of the cluster. */
const RENEWALS = 6;
/** Time until the next attempt after a failure, in milliseconds. */
const RETRY_MS = 50;

interface Open {
  readonly id: string;
  readonly holder: Holder;
  elections: readonly string[];
  /** The call that waits for its answer. */
  request: number | undefined;
}

export class Session {
  private open: Open | undefined;
  /** Earliest monotonic time of the next session. Infinite after `close`. */
  private opensAt = 0;
  private closing: number | undefined;
  /** Number of changes of the list of elections. It stands for the list in the holder. */
  private changes = 0;

  constructor(private readonly context: ElectionContext) {}

  /** Undefined while this node has no valid session. */
  id(now: Instant): string | undefined {
    const { open } = this;
    return open !== undefined && isHeld(open.holder.lease, now) ? open.id : undefined;
  }

  /** The validity of this session, with the token of an election. */
  lease(id: string, token: number): Lease {
    return this.open?.id === id ? { ...this.open.holder.lease, token } : NO_LEASE;
  }

  nextDeadline(elections: readonly string[]): number {
    if (this.open !== undefined) return this.open.holder.nextDeadline();
    return elections.length > 0 || this.context.config.needsSession?.() ? this.opensAt : Infinity;
  }

  /** Opens or renews the session if it is time, or if `elections` is another list than before. */
  review(elections: readonly string[], now: Instant): void {
    const { open, context } = this;
    const isSame = open?.elections === elections;
    const value = String(isSame ? this.changes : ++this.changes);
    if (open !== undefined) {
      open.elections = elections;
      return this.step(open, isSame ? { type: 'tick' } : { type: 'rewrite', value }, now);
    }
    if (now.mono < this.nextDeadline(elections)) return;
    const id = context.newId();
    const { ttlMs } = context.config;
    const holder = createHolder({
      key: `${SESSIONS}:${id}`,
      value,
      ttlMs,
      waitMs: 0,
      renewals: RENEWALS,
      isPrivate: true,
    });
    this.open = { id, holder, elections, request: undefined };
    this.step(this.open, { type: 'acquire' }, now);
  }

  /** Returns false if the request was not made by the session. */
  answered(request: number, outcome: ElectionOutcome, now: Instant): boolean {
    const { open } = this;
    if (request === this.closing) this.context.effects.push({ type: 'closed' });
    else if (request === open?.request)
      this.step(open, { type: 'answered', outcome: withoutContent(outcome) }, now);
    else return false;
    return true;
  }

  /** Ends the session at once. A write may be under way, so the delete names no revision. */
  close(): void {
    const { open, context } = this;
    this.opensAt = Infinity;
    this.open = undefined;
    if (open === undefined || open.holder.lease === NO_LEASE) context.effects.push({ type: 'closed' });
    else this.closing = context.execute(`${SESSIONS}:${open.id}`, { type: 'delete' }, context.config.ttlMs);
  }

  private step(open: Open, input: HolderInput, now: Instant): void {
    const { context } = this;
    for (const effect of open.holder.step(input, now)) {
      if (effect.type === 'call') {
        const { operation } = effect;
        // A call that takes longer is repeated: its leader may be cut off.
        open.request = context.execute(
          operation.key,
          this.withContent(operation, open),
          context.config.ttlMs / RENEWALS,
        );
      } else if (effect.type !== 'acquired') {
        // The next session has another key, so what is left of this one blocks nothing.
        this.open = undefined;
        this.opensAt = now.mono + RETRY_MS;
        return;
      }
    }
  }

  private withContent(operation: RegisterOperation, { elections }: Open): ElectionOperation {
    if (operation.type === 'renew') return { type: 'renew', revision: operation.revision };
    invariant(operation.type === 'write', 'an open session is only written and renewed');
    const { name: node, incarnation } = this.context.config.self;
    const content: SessionContent = { node, incarnation, elections };
    const { ttlMs, condition, isUnique } = operation;
    return { type: 'write', content, ttlMs, condition, isUnique };
  }
}

function withoutContent(outcome: ElectionOutcome): RegisterOutcome {
  if (outcome.type === 'failed') return { type: 'unknown' };
  const { type, record } = outcome;
  return { type, register: record && { value: '', ttlMs: 0, revision: record.revision }, version: 0 };
}
