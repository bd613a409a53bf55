/** The entry of a lock: its holder and its queue. Each change is a compare-and-swap, so both always fit together. */
import { outlasting, type Instant } from '../../instant.js';
import type { Incarnation } from '../../node.js';
import type { Register } from '../../registers/index.js';
import type { Versioned } from '../entry.js';

/**
 * No holder relies on a renewal for longer, and no lock is granted for this time after a loss of data, in milliseconds (G2). All nodes
 * must agree on it, so it belongs to the stored format and is no option.
 */
export const LOCK_TRUST_MS = 10_000;

/** Interval at which waiters read a lock, because the packet that wakes them may be lost, in milliseconds. */
export const POLL_MS = 1_000;

/** A first waiter that ignores a free lock for this time loses its place, in milliseconds. */
const PATIENCE_MS = 3 * POLL_MS;

/** After so many writes of other nodes, only the keeper of a lock changes its queue (G8). */
const EDITS_MAX = 2;

/** Nodes warn if their clocks differ by more, in milliseconds. */
const CLOCKS_APART_MS = 1_000;

/** The call that has a lock. */
export interface LockOwner {
  /** The node of the call. */
  readonly node: Incarnation;
  /** No other call has this value. */
  readonly value: string;
  /** Time for which the lock lasts after a renewal, in milliseconds. */
  readonly ttlMs: number;
  /** Changes with each renewal. The revision does not show renewals, because waiters change it too. */
  readonly stamp: number;
  /** A grant cannot know its own revision, so it stores what to add to that. The next write stores the sum. */
  readonly token: number | { readonly offset: number };
  /** Wall clock of its node at the grant. Only operators read it. */
  readonly grantedAt: number;
  /** The same at the last renewal. */
  readonly renewedAt: number;
  /** The call has ended, and the lock only stays for its `holdMinMs`. */
  readonly isReleased: boolean;
}

/** The place of a call in the queue. */
export type LockTicket = readonly [node: Incarnation, call: number];

/** The content of the entry of a lock. */
export interface LockRecord {
  /** The key of the register. The key of the entry may be a hash of it. */
  readonly name: string;
  /** Null while the lock is free. */
  readonly owner: LockOwner | null;
  /** The waiting calls, with the next holder first. */
  readonly queue: readonly LockTicket[];
  /** Number of writes of other nodes since the lock has its keeper. Default 0. */
  readonly edits?: number;
}

/** The node for whose next write the lock waits: its holder, or else its first waiter. A released lock waits only for the time. */
export function keeperOf({ owner, queue }: LockRecord): Incarnation | undefined {
  if (owner === null) return queue[0]?.[0];
  return owner.isReleased ? undefined : owner.node;
}

/** Each write of another node defeats one of the keeper, which could then never renew, release or take a busy lock. */
export function isLeftToKeeper({ edits = 0 }: LockRecord): boolean {
  return edits >= EDITS_MAX;
}

/** Adds the number of edits to a record by which `writer` replaces `stored`. */
export function countEdit(stored: LockRecord, next: LockRecord, writer: Incarnation): LockRecord {
  const keeper = keeperOf(next);
  if (keeper === undefined || keeper !== keeperOf(stored)) return next;
  const edits = (stored.edits ?? 0) + (writer === keeper ? 0 : 1);
  return edits === 0 ? next : { ...next, edits };
}

/**
 * Only a wall clock says that the time is over. That frees no lock, but a refusal would be a guess too (G2). A dead node is up until its
 * session ends, so that says nothing about a lock with a short time to live.
 */
export function seemsAbandoned(
  { owner, queue }: LockRecord,
  isUp: (node: Incarnation) => boolean | undefined,
  wall: number,
): boolean {
  if (owner === null) return queue[0] !== undefined && isUp(queue[0][0]) !== true;
  if (owner.ttlMs >= LOCK_TRUST_MS && isUp(owner.node) === true) return false;
  return wall >= owner.renewedAt + owner.ttlMs + CLOCKS_APART_MS;
}

/** The lock as features see it. Its revision is the fencing token. */
export function lockRegisterOf(entry: Versioned<LockRecord> | undefined): Register | undefined {
  if (!entry?.content.owner) return undefined;
  const { value, ttlMs, token } = entry.content.owner;
  return { value, ttlMs, revision: typeof token === 'number' ? token : entry.revision + token.offset };
}

/** The owner or the first waiter, and the monotonic time from which others may remove it. */
export interface Blocker {
  readonly mark: string;
  readonly until: number;
  /** This node has seen a grant or a renewal happen, so it knows the age of the lock without a wall clock. */
  readonly isWitnessed: boolean;
}

/** The time counts from when this node first saw the last renewal. */
export function observeBlocker(
  { owner, queue }: LockRecord,
  before: Blocker | undefined,
  { mono, wall }: Instant,
): Blocker {
  const mark = owner ? `${owner.node} ${owner.stamp}` : String(queue[0]);
  if (mark === before?.mark) return before;
  const until = mono + (owner ? outlasting(remainingMs(owner, wall)) : PATIENCE_MS);
  return { mark, until, isWitnessed: owner !== null && before !== undefined };
}

/**
 * The time for which a holder relies on its lock never depends on a wall clock (G2). The rest of a long time to live does: otherwise
 * nodes that each run for a shorter time would never free the lock.
 */
function remainingMs({ ttlMs, renewedAt, isReleased }: LockOwner, wall: number): number {
  return Math.min(
    ttlMs,
    Math.max(isReleased ? 0 : LOCK_TRUST_MS, renewedAt + ttlMs + CLOCKS_APART_MS - wall),
  );
}

/** A first waiter takes all tickets of absent nodes with it. After a crash of many nodes, each would delay the lock. */
export function removeBlocker(record: LockRecord, isUp: (node: Incarnation) => boolean): LockRecord {
  const { name, owner, queue } = record;
  if (owner) return { name, owner: null, queue };
  return { name, owner, queue: queue.filter(([node]) => node !== queue[0]?.[0] && isUp(node)) };
}

/** Whether a call of this node has the lock, or is in its queue. */
export function hasPlace(record: LockRecord | undefined, node: Incarnation): boolean {
  return (
    record !== undefined && (record.owner?.node === node || record.queue.some(([each]) => each === node))
  );
}

/** A lock without an owner and without waiters has no entry. */
export function contentOf(record: LockRecord): LockRecord | null {
  return record.owner === null && record.queue.length === 0 ? null : record;
}
