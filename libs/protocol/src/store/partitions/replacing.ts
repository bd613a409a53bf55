/**
 * Replaces the store of a node whose side was not kept (P4). The node copies the kept side beside its own store, as a new
 * replica, and swaps the stores when the copy is complete. Until then it serves reads from the old store and rejects writes. If
 * the kept side becomes unreachable before that, the node cancels the decree and keeps the old store. It also cancels if
 * the copy lacks writes of the kept side that the old store has. That happens after a short cut, while the sides are not fully apart.
 *
 *   state     kept side in reach   kept side out of reach   copy whole   down, or out of reach for `joinTimeoutMs`
 *   idle      copying              waiting                               idle (cancelled)
 *   waiting   copying                                                    idle (cancelled)
 *   copying                        waiting                  idle (applied)   idle (cancelled)
 */
import type { Incarnation } from '../../node.js';
import type { Core } from '../core.js';
import { bestSource, isLinked, type Peer } from '../replication/peers.js';
import type { Decree } from '../message.js';
import type { TransferReceiver } from '../replication/transfer-receiver.js';
import type { Replica } from '../state/entry.js';
import type { StoreState } from '../state/store-state.js';
import { counterIn } from '../state/version-vector.js';
import { changedKeys, type ChangedKeys, type KnownDots } from './changed-keys.js';
import { incarnationsOf, isOnOne, sideOf, type Decrees } from './decrees.js';
import type { SideMarks } from './side-marks.js';

const NONE: ReadonlySet<Incarnation> = new Set();

type Replacement =
  | { readonly type: 'idle' }
  | { readonly type: 'waiting'; readonly since: number }
  | {
      readonly type: 'copying';
      readonly source: Peer;
      readonly target: StoreState;
      /** Monotonic time of the last progress. */
      readonly since: number;
    };

export interface ReplacingListener {
  began(): void;
  /** The kept side is unreachable. The old store stays. */
  cancelled(): void;
  /** The copy has replaced the store. `concerned`: all nodes in the decree. */
  swapped(old: StoreState, dropped: ChangedKeys, concerned: ReadonlySet<Incarnation>): void;
}

export class Replacing {
  private state: Replacement = { type: 'idle' };

  constructor(
    private readonly core: Core,
    private readonly decrees: Decrees,
    private readonly marks: SideMarks,
    private readonly receiver: TransferReceiver,
    private readonly listener: ReplacingListener,
  ) {}

  get nextDeadline(): number {
    return this.state.type === 'waiting' ? this.state.since + this.core.options.joinTimeoutMs : Infinity;
  }

  /** Applies the table above. Called after changes of peers, and on ticks. */
  review(): void {
    const { state, core } = this;
    if (state.type === 'idle' && this.decrees.pending().length === 0) return;
    if (state.type === 'idle') this.listener.began();
    if (state.type === 'copying' && this.isSource(state.source)) return;
    const isLate = state.type === 'waiting' && core.now.mono >= this.nextDeadline;
    for (const { id } of this.decrees.pending().filter((decree) => isLate || this.isDown(decree)))
      this.decrees.cancel(id);
    if (this.decrees.pending().length === 0) return this.cancelled();
    const source = bestSource(core.peers.where((peer) => this.isSource(peer)));
    if (source !== undefined) this.copy(source);
    else if (state.type !== 'waiting') this.state = { type: 'waiting', since: core.now.mono };
  }

  /** A transfer is complete. */
  pulled(peer: Peer): void {
    const { state, core } = this;
    if (state.type !== 'copying' || state.source !== peer) return;
    const { options } = core;
    const old = core.state;
    if (this.decrees.pending().some((decree) => lacksKeptWrites(state.target, old, decree))) {
      this.decrees.change('pending', 'cancelled');
      return this.cancelled();
    }
    // Ticks do not reach the copy, and the swap reports every difference between the stores (S5).
    for (const { entries } of [old, state.target]) entries.expire(core.now.wall, Infinity);
    const dropped = changedKeys(old, knownTo(state.target, old), options.reportKeysMax);
    this.state = { type: 'idle' };
    core.state = state.target;
    const sides = this.decrees.pending().flatMap((decree) => decree.sides);
    this.decrees.takeOver(peer);
    this.marks.merge(peer.marks);
    this.marks.raise('joined');
    this.listener.swapped(old, dropped, incarnationsOf(sides));
  }

  /** A transfer failed. */
  failed(peer: Peer): void {
    if (this.state.type !== 'copying' || this.state.source !== peer) return;
    const { since } = this.state;
    this.state = { type: 'waiting', since: Math.max(since, this.receiver.movedAt) };
    this.review();
  }

  private cancelled(): void {
    this.state = { type: 'idle' };
    this.receiver.endCopy();
    this.listener.cancelled();
  }

  private copy(source: Peer): void {
    const { core } = this;
    const since = this.state.type === 'waiting' ? this.state.since : core.now.mono;
    const target = core.newState(core.self.generation + 1, () => undefined);
    this.state = { type: 'copying', source, target, since };
    this.receiver.copyBeside(source, target);
  }

  /** Whether the whole kept side is down. */
  private isDown({ choice, sides }: Decree): boolean {
    const kept = choice.kind === 'keep' ? incarnationsOf([sideOf(sides, choice.side) ?? []]) : NONE;
    return this.core.peers.where((peer) => peer.presence !== 'failed' && isOnOne(kept, peer)).length === 0;
  }

  /** Whether the peer has the whole store of the kept side. */
  private isSource(peer: Peer): boolean {
    if (!isLinked(peer) || peer.phase !== 'ready' || peer.relation === 'unknown') return false;
    return this.decrees.pending().every(({ id, choice, sides }) => {
      if (choice.kind !== 'keep' || peer.decrees.get(id) !== 'applied') return false;
      const kept = sideOf(sides, choice.side) ?? [];
      const sideOfPeer = [peer.node.incarnation, peer.side?.incarnation];
      return kept.some(({ incarnation }) => sideOfPeer.includes(incarnation));
    });
  }
}

/** This node may be part of the quorum that acknowledged such a write (S2). */
function lacksKeptWrites(copy: StoreState, old: StoreState, { choice, sides }: Decree): boolean {
  const known = ({ knowledge, origins }: StoreState, replica: Replica): number =>
    counterIn(knowledge.highest(), origins.of(replica).index);
  const kept = choice.kind === 'keep' ? (sideOf(sides, choice.side) ?? []) : [];
  return kept.some((replica) => known(old, replica) > known(copy, replica));
}

/** The dots that the new store knows, with the origin indexes of the old one. */
function knownTo(target: StoreState, old: StoreState): KnownDots {
  const origins = old.origins.list.map(({ replica }) => target.origins.of(replica));
  return {
    clock: origins.map(({ counter }) => counter),
    isAhead: (bucket, origin, counter) =>
      target.knowledge.isAhead(bucket, origins[origin]?.index ?? -1, counter),
  };
}
