/**
 * The receiving end of a transfer (S7, S8). It fetches missing writes from one peer at a time. It merges complete buckets with
 * the clock that the sender had when it read them. A transfer may therefore fail after any part.
 */
import type { Core } from '../core.js';
import type { MessageOf } from '../message.js';
import { ALL_BUCKETS } from '../state/key-map.js';
import { ReplicaList } from '../state/replica-list.js';
import type { StoreState } from '../state/store-state.js';
import { contextOf } from '../state/version-vector.js';
import type { WriteDelivery } from './delivery.js';
import { MissedWrites } from './missed-writes.js';
import { isLinked, isTogether, type Peer } from './peers.js';
import { Staging } from './staging.js';
import type { Stream } from './stream.js';
import type { Part, TransferSession } from './transfer-session.js';

/** Maximum number of parts that wait to be merged. */
const ARRIVED_MAX = 8;

export interface TransferListener {
  /** A transfer is complete. */
  pulled(peer: Peer): void;
  /** A transfer failed. */
  pullFailed(peer: Peer): void;
  /** Wraps each change by a transfer, to count it. */
  taking(take: () => void): void;
}

export class TransferReceiver {
  private current: TransferSession | undefined;
  private readonly wanted = new Set<Peer>();
  private number = 0;
  /** Monotonic time of the last received part. */
  movedAt = -Infinity;
  /** The source and the target of a copy beside the store (P4). */
  private beside: { readonly target: StoreState; readonly source: Peer } | undefined;

  constructor(
    private readonly core: Core,
    private readonly stream: Stream,
    private readonly delivery: WriteDelivery,
    private readonly listener: TransferListener,
  ) {}

  /** No transfer starts while writes are due, because it would fetch them again. */
  get isBusy(): boolean {
    return this.current !== undefined || this.delivery.hasWork;
  }

  get nextDeadline(): number {
    const { current } = this;
    if (current === undefined) return this.wanted.size > 0 ? this.core.now.mono : Infinity;
    return current.arrived.has(current.seq) ? this.core.now.mono : current.until;
  }

  /** Whether the peer knows dots that this node does not know. */
  lacks(peer: Peer): boolean {
    return !this.core.state.origins.covers(peer.clock) || this.isAhead(peer);
  }

  /** Whether the peer knows dots beyond its clock that this node may lack. */
  isAhead({ ahead, aheadTaken }: Peer): boolean {
    return ahead !== 0 && ahead !== aheadTaken && ahead !== this.core.state.knowledge.digest;
  }

  /** Queues a transfer from the peer. */
  want(peer: Peer): void {
    if (this.current?.peer === peer) return;
    this.wanted.add(peer);
    this.startNext();
  }

  /** The stream of the peer starts here, so an earlier request may be lost. The peer ignores a repeated one. */
  started(peer: Peer): void {
    const { current } = this;
    if (current?.peer !== peer || current.seq > 0 || current.floor !== undefined) return;
    this.core.effects.send(peer.node.incarnation, current.request);
  }

  /** Copies the whole store of a peer into another state. Has priority over all other transfers (P4). */
  copyBeside(source: Peer, target: StoreState): void {
    this.dropAll();
    this.beside = { source, target };
    this.startNext();
  }

  /** Cancels the copy beside the store. */
  endCopy(): void {
    if (this.current?.target === this.beside?.target) this.current = undefined;
    this.beside = undefined;
    this.startNext();
  }

  drop(peer: Peer): void {
    this.wanted.delete(peer);
    if (this.beside?.source === peer) this.beside = undefined;
    if (this.current?.peer === peer) this.fail();
  }

  dropAll(): void {
    this.wanted.clear();
    this.beside = undefined;
    this.end();
  }

  expire(mono: number): void {
    if (this.current !== undefined && this.current.until <= mono) this.fail();
  }

  unable(peer: Peer, session: number): void {
    if (this.current?.peer === peer && this.current.number === session) this.fail();
  }

  takeDigests(peer: Peer, message: MessageOf<'digests'>): void {
    const session = this.sessionOf(peer, message.session);
    if (session === undefined || session.floor !== undefined) return;
    const { target } = session;
    const numbers = target.origins.numbers(message.replicas);
    session.vector = target.origins.readChanges(session.asked, message.clock, numbers);
    session.floor = session.vector;
    session.ahead = message.ahead;
    const isAhead = message.ahead !== 0 && message.ahead !== target.knowledge.digest;
    const buckets = isAhead ? ALL_BUCKETS : target.entries.digests.differing(message.digests);
    const differing = new Set(buckets);
    for (const bucket of ALL_BUCKETS)
      if (!differing.has(bucket)) target.knowledge.raiseBucket(bucket, session.vector);
    if (buckets.length === 0) return this.complete(session);
    this.core.effects.send(peer.node.incarnation, { type: 'buckets', session: session.number, buckets });
  }

  /** The part is merged in a later tick. */
  takePart(peer: Peer, message: Part): void {
    const session = this.sessionOf(peer, message.session);
    if (session === undefined || message.seq < session.seq || message.seq >= session.seq + ARRIVED_MAX)
      return;
    session.arrived.set(message.seq, message);
  }

  /** Merges one part per tick. A socket may deliver many at once, which together would block the node (S7). */
  work(): void {
    this.startNext();
    const { current } = this;
    const part = current?.arrived.get(current.seq);
    const session = current && part && this.sessionOf(current.peer, current.number);
    if (session === undefined || part === undefined) return;
    session.arrived.delete(session.seq);
    const isLast = part.type === 'chunk' ? this.takeChunk(session, part) : this.takeRecent(session, part);
    if (isLast) this.complete(session);
    else this.acknowledge(session);
  }

  /** Returns whether this was the last part. */
  private takeChunk(session: TransferSession, message: MessageOf<'chunk'>): boolean {
    const { origins } = session.target;
    const numbers = origins.numbers(message.replicas);
    if (message.clock.length > 0) {
      const vector = [...session.vector];
      origins.readInto(vector, message.clock, numbers);
      session.vector = vector;
    }
    session.floor ??= session.vector;
    this.change(session, () => {
      for (const part of message.parts) session.staging.takeBucket(part, numbers, session.vector);
    });
    return message.isLast;
  }

  private takeRecent(session: TransferSession, message: MessageOf<'recent'>): boolean {
    const { target } = session;
    const numbers = target.origins.numbers(message.replicas);
    session.staging.push(message.states, numbers);
    if (message.clock === null) return false;
    session.vector = target.origins.readChanges(session.asked, message.clock, numbers);
    session.floor = session.vector;
    this.change(session, () => session.staging.merge(contextOf(session.vector)));
    return true;
  }

  /** Sends pending writes first, because their context must not cover the new dots. */
  private change({ missed }: TransferSession, take: () => void): void {
    this.stream.sendDeltas();
    missed.counting(() => this.listener.taking(take));
  }

  private complete(session: TransferSession): void {
    const { peer, target, floor } = session;
    this.stream.sendDeltas();
    session.missed.raising(floor ?? []);
    if (floor !== undefined) target.knowledge.raiseAll(floor);
    peer.aheadTaken = session.ahead;
    this.end();
    if (target === this.core.state) this.delivery.drainDue();
    else this.beside = undefined;
    this.listener.pulled(peer);
    this.startNext();
  }

  private acknowledge(session: TransferSession): void {
    this.movedAt = this.core.now.mono;
    const seq = session.seq++;
    session.until = this.core.now.mono + this.core.options.pullTimeoutMs;
    this.core.effects.send(session.peer.node.incarnation, { type: 'next', session: session.number, seq });
  }

  private sessionOf(peer: Peer, number: number): TransferSession | undefined {
    const { current } = this;
    if (current?.peer !== peer || current.number !== number) return undefined;
    // The source has replaced its store meanwhile.
    const isOpen = current.target === this.core.state ? isTogether(peer) : isLinked(peer);
    if (peer.replica?.generation === current.generation && isOpen) return current;
    this.fail();
    return undefined;
  }

  private startNext(): void {
    if (this.current !== undefined) return;
    if (this.beside !== undefined) return this.begin(this.beside.source, this.beside.target);
    if (this.isBusy) return;
    for (const peer of this.wanted) {
      this.wanted.delete(peer);
      if (!isTogether(peer)) continue;
      // The last clock of the peer may be old, for example after a pause. A joining node must not rely on it (S7).
      if (!this.core.hasStore || this.lacks(peer)) return this.begin(peer, this.core.state);
      this.listener.pulled(peer);
    }
  }

  private begin(peer: Peer, target: StoreState): void {
    const { core } = this;
    const names = new ReplicaList(target.origins);
    const clock = names.clock();
    const { isBlank } = target;
    const asked = target.origins.vector();
    const { replicas } = names;
    const number = ++this.number;
    const request = { type: 'pull', session: number, replicas, clock, isBlank } as const;
    this.current = {
      peer,
      number,
      request,
      generation: peer.replica?.generation,
      target,
      asked,
      seq: 0,
      until: core.now.mono + core.options.pullTimeoutMs,
      vector: [],
      floor: undefined,
      ahead: peer.ahead,
      staging: new Staging(core, target, peer),
      missed: new MissedWrites(target, this.delivery),
      arrived: new Map(),
    };
    core.effects.send(peer.node.incarnation, request);
  }

  private end(): void {
    const { current, core } = this;
    this.current = undefined;
    if (current?.floor === undefined || current.target !== core.state || !core.hasStore) return;
    const { count } = current.missed;
    if (count > 0) core.effects.push({ type: 'missed', count });
  }

  private fail(): void {
    const failed = this.current;
    this.end();
    if (failed !== undefined) this.listener.pullFailed(failed.peer);
    this.startNext();
  }
}
