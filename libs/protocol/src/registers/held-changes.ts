/**
 * In a burst of lock calls from one follower, that follower and the leader are a quorum. The other followers then get the changes of
 * several calls in one message. No later message overtakes it (K9), so to them this is only a slow link.
 */
import type { Incarnation } from '../node.js';
import type { RegisterEffect } from './machine.js';
import type { RegisterChange, RegisterMessageOf } from './message.js';

/** Longest delay of a message on which no answer depends, in milliseconds. */
export const HOLD_MS = 5;
/** Most changes that are held, so that a late timer makes no large message (W5). */
const CHANGES_MAX = 256;
/** A lone lock and its release are no burst. The timer of a held message would cost them more than it saves. */
const BURST_LENGTH_MIN = 3;

/** Tells whether messages follow each other closely. */
export class Burst {
  private lastAt = -Infinity;
  private length = 0;

  /** Counts a message, and returns whether it is part of a burst. */
  add(mono: number): boolean {
    this.length = mono - this.lastAt <= HOLD_MS ? this.length + 1 : 1;
    this.lastAt = mono;
    return this.length >= BURST_LENGTH_MIN;
  }
}

type Changes = RegisterMessageOf<'changes'>;

interface Held {
  readonly to: readonly Incarnation[];
  readonly after: number;
  readonly changes: RegisterChange[];
  readonly until: number;
  last: Changes;
}

export class HeldChanges {
  private held: Held | undefined;

  constructor(private readonly emit: (effect: RegisterEffect) => void) {}

  get nextDeadline(): number {
    return this.held?.until ?? Infinity;
  }

  hold(to: readonly Incarnation[], message: Changes, mono: number): void {
    if (to.length === 0) return;
    if (!this.continues(to, message)) this.release();
    const held = (this.held ??= {
      to,
      after: message.after,
      changes: [],
      until: mono + HOLD_MS,
      last: message,
    });
    held.last = message;
    for (const change of message.changes) held.changes.push(change);
    if (held.changes.length >= CHANGES_MAX) this.release();
  }

  /** Call it before any other message to these peers. */
  releaseFor(peers: readonly Incarnation[]): void {
    if (this.held?.to.some((peer) => peers.includes(peer))) this.release();
  }

  release(): void {
    if (this.held === undefined) return;
    const { to, after, changes, last } = this.held;
    this.held = undefined;
    this.emit({ type: 'send', to, message: { ...last, after, changes } });
  }

  private continues(to: readonly Incarnation[], { term, after }: Changes): boolean {
    const { held } = this;
    if (held?.last.term !== term || held.last.version !== after) return false;
    return held.to.length === to.length && held.to.every((peer, at) => peer === to[at]);
  }
}
