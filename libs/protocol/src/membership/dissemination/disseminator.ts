/**
 * Spreads claims. A changed claim is sent to a few members at once. It is then piggybacked on every message
 * and on periodic gossip until it was sent about 3·log2(N) times, so the load grows with log N (M6). After
 * SWIM (Das, Gupta, Motivala, 2002).
 */
import type { Claim } from '../../message.js';
import type { Incarnation } from '../../node.js';
import { choose } from '../choose.js';
import type { MembershipContext } from '../context.js';
import { CLAIMS_PER_MESSAGE } from '../limits.js';
import type { MemberRecord } from '../members/member-record.js';

interface Waiting {
  readonly claim: Claim;
  sent: number;
  /** A newer claim about the same member replaced it, or it was sent often enough. */
  isOver: boolean;
}

/**
 * Maximum number of finished claims in the queue, in addition to the number of waiting ones, before the queue
 * is compacted.
 */
const OVER_MAX = 64;

const NONE: readonly Claim[] = [];

export class Disseminator {
  /** One claim per member. */
  private readonly waiting = new Map<Incarnation, Waiting>();
  /** The next claim is at `head`. Claims are queued up to many thousand times a second. */
  private queue: Waiting[] = [];
  private head = 0;
  private fresh: Claim[] = [];
  private isRoundSet = false;

  constructor(private readonly context: MembershipContext) {}

  /** Queues a claim. Replaces an older one about the same member. */
  announce(claim: Claim): void {
    const { table, step } = this.context;
    const incarnation = claim.node.incarnation;
    // Without other recipients the claim would stay queued, and be sent outdated to later peers.
    const recipients = table.others.length - (step.from && step.from.slot >= 0 ? 1 : 0);
    this.forget(incarnation);
    if (recipients === 0 && claim.node !== table.self.node) return;
    const waiting: Waiting = { claim, sent: 0, isOver: false };
    this.waiting.set(incarnation, waiting);
    this.enqueue(waiting);
    this.fresh.push(claim);
  }

  forget(incarnation: Incarnation): void {
    const waiting = this.waiting.get(incarnation);
    if (!waiting) return;
    waiting.isOver = true;
    this.waiting.delete(incarnation);
  }

  /** Claims for one message: first a suspicion of the receiver itself, then `first`, then queued ones. */
  claimsFor(to: MemberRecord, first?: Claim): readonly Claim[] {
    const isSuspect = to.claim.kind !== 'alive';
    if (this.waiting.size === 0 && !isSuspect && !first) return NONE;
    const claims: Claim[] = [];
    if (isSuspect) claims.push(to.claim);
    if (first && first !== to.claim) claims.push(first);
    this.fill(claims, to.node.incarnation);
    return claims;
  }

  /** Sends the changes of this step at its end. */
  flush(): void {
    if (this.fresh.length === 0) return;
    const { step, table, options } = this.context;
    const fresh = this.fresh;
    this.fresh = [];
    // Nodes often start together. The first join is sent at once, and further ones share the next round.
    const areJoins = fresh.every(({ kind, version }) => kind === 'alive' && version === 1);
    if (!areJoins || !this.isRoundSet) this.gossip(options.gossipFanout);
    for (const claim of fresh) {
      const suspect = claim.kind === 'suspect' ? table.get(claim.node.incarnation) : undefined;
      if (suspect) step.send(suspect, { type: 'gossip', claims: [claim] });
    }
    this.setRound();
  }

  private fill(claims: Claim[], receiver: Incarnation): void {
    const enough = 3 * Math.ceil(Math.log2(this.context.table.size() + 1));
    for (let left = Math.min(CLAIMS_PER_MESSAGE - claims.length, this.waiting.size); left > 0; left--) {
      const next = this.dequeue();
      if (!next) return;
      const { incarnation } = next.claim.node;
      if (incarnation !== receiver) {
        if (!claims.includes(next.claim)) claims.push(next.claim);
        next.sent++;
      }
      if (next.sent < enough) this.enqueue(next);
      else this.forget(incarnation);
    }
  }

  private enqueue(waiting: Waiting): void {
    if (this.queue.length > OVER_MAX + 2 * this.waiting.size) {
      this.queue = this.queue.slice(this.head).filter(({ isOver }) => !isOver);
      this.head = 0;
    }
    this.queue.push(waiting);
  }

  private dequeue(): Waiting | undefined {
    while (this.head < this.queue.length) {
      const waiting = this.queue[this.head++];
      if (waiting && !waiting.isOver) return waiting;
    }
    return undefined;
  }

  private gossip(count: number): void {
    const { step, table, random } = this.context;
    const listeners = choose(table.others, count, random, (other) => other.linked && other !== step.from);
    for (const listener of listeners) {
      const claims = this.claimsFor(listener);
      if (claims.length > 0) step.send(listener, { type: 'gossip', claims });
    }
  }

  private setRound(): void {
    if (this.isRoundSet || this.waiting.size === 0) return;
    this.isRoundSet = true;
    const { timers, step, options } = this.context;
    timers.at(step.mono + options.gossipIntervalMs, () => {
      this.isRoundSet = false;
      this.gossip(options.gossipFanout);
      this.setRound();
    });
  }
}
