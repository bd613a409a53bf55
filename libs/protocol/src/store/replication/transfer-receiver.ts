/**
 * The receiving end of a transfer (S7, S8). It fetches missing writes from one peer at a time. It merges complete buckets with
 * the clock that the sender had when it read them. A transfer may therefore fail after any part.
 *
 *   stage        the receiver
 *   streaming    takes each part as it arrives
 *   collecting   only stores the parts, because the loss of the sender must not leave half of a choice here (P4)
 *   merging      has collected all parts, and needs the sender no more
 *   scanning     has all parts of a comparison, and looks for its own changes
 */
import { invariant } from '../../error.js';
import type { Core } from '../core.js';
import type { MessageOf } from '../message.js';
import type { Partitions } from '../partitions/partitions.js';
import { advance, Comparison, type Work } from '../state/comparison.js';
import { ALL_BUCKETS } from '../state/key-map.js';
import { ReplicaList } from '../state/replica-list.js';
import { contextOf, type VersionVector } from '../state/version-vector.js';
import type { WriteDelivery } from './delivery.js';
import { MissedWrites } from './missed-writes.js';
import { isLinked, isTogether, type Peer } from './peers.js';
import { Staging } from './staging.js';
import type { Stream } from './stream.js';

type Part = MessageOf<'chunk'> | MessageOf<'recent'>;

/** Gets undefined if the transfer has failed. */
type Compared = (comparison: Comparison | undefined) => void;

/** Only `repair` needs a peer of this side. */
type Purpose =
  | { readonly type: 'repair' | 'choice' }
  | { readonly type: 'compare'; readonly comparison: Comparison; readonly done: Compared };

type Stage =
  | { readonly type: 'streaming' | 'merging' }
  | { readonly type: 'collecting'; next: number }
  | { readonly type: 'scanning'; readonly work: Work };

interface TransferSession {
  readonly peer: Peer;
  readonly number: number;
  readonly request: MessageOf<'pull'>;
  /** Generation of the source. */
  readonly generation: number | undefined;
  readonly purpose: Purpose;
  stage: Stage;
  /** The clock of the pull. */
  readonly asked: VersionVector;
  seq: number;
  until: number;
  /** The sender's clock in its last message. Immutable. */
  vector: VersionVector;
  /** The sender's first clock. At the end of the transfer, all buckets know it. */
  floor: VersionVector | undefined;
  /** Digest of the dots that the sender's buckets knew beyond its clock. */
  ahead: number;
  readonly staging: Staging;
  readonly missed: MissedWrites;
  /** Parts that are not merged yet, by sequence number. */
  readonly arrived: Map<number, Part>;
}

/** Maximum number of parts that wait to be merged. */
const ARRIVED_MAX = 8;

export class TransferReceiver {
  private current: TransferSession | undefined;
  private readonly wanted = new Set<Peer>();
  private number = 0;
  /** Number of failed transfers. */
  failures = 0;
  private readonly comparisons: { readonly peer: Peer; readonly done: Compared }[] = [];

  constructor(
    private readonly core: Core,
    private readonly stream: Stream,
    private readonly delivery: WriteDelivery,
    private readonly partitions: Partitions,
  ) {}

  /** No transfer starts while writes are due, because it would fetch them again. */
  get isBusy(): boolean {
    return this.current !== undefined || this.delivery.hasWork;
  }

  get nextDeadline(): number {
    const { current } = this;
    if (current === undefined)
      return this.wanted.size + this.comparisons.length > 0 ? this.core.now.mono : Infinity;
    const hasPart = current.stage.type === 'streaming' && current.arrived.has(current.seq);
    return hasPart || !needsSender(current) ? this.core.now.mono : current.until;
  }

  /** Whether the peer knows dots that this node does not know. */
  lacks(peer: Peer): boolean {
    return !this.core.state.origins.covers(peer.clock) || this.isAhead(peer);
  }

  /** Whether the peer knows dots beyond its clock that this node may lack. */
  isAhead({ report: { ahead }, repair: { aheadTaken } }: Peer): boolean {
    return ahead !== 0 && ahead !== aheadTaken && ahead !== this.core.state.knowledge.digest;
  }

  /** Queues a transfer from the peer. */
  want(peer: Peer): void {
    if (this.current?.peer === peer && this.current.purpose.type === 'repair') return;
    this.wanted.add(peer);
    this.startNext();
  }

  /** The stream of the peer starts here, so an earlier request may be lost. The peer ignores a repeated one. */
  started(peer: Peer): void {
    const { current } = this;
    if (current?.peer !== peer || current.seq > 0 || current.floor !== undefined) return;
    this.core.effects.send(peer.node.incarnation, current.request);
  }

  /** Queues a comparison with a peer of another side (P4). */
  compare(peer: Peer, done: Compared): void {
    this.comparisons.push({ peer, done });
  }

  /** Merges the store of a peer that has the commit of a choice, on whichever side it is. */
  fetchAcross(peer: Peer): void {
    this.begin(peer, { type: 'choice' });
  }

  drop(peer: Peer): void {
    this.wanted.delete(peer);
    if (this.current?.peer === peer && needsSender(this.current)) this.fail();
  }

  dropAll(): void {
    this.wanted.clear();
    this.end(false);
  }

  expire(mono: number): void {
    if (this.current !== undefined && this.current.until <= mono && needsSender(this.current)) this.fail();
  }

  takeDigests(peer: Peer, message: MessageOf<'digests'>): void {
    const session = this.sessionOf(peer, message.session);
    if (session === undefined || session.floor !== undefined) return;
    const target = this.core.state;
    const numbers = target.origins.numbers(message.replicas);
    session.vector = target.origins.readChanges(session.asked, message.clock, numbers);
    session.floor = session.vector;
    session.ahead = message.ahead;
    const isAhead = message.ahead !== 0 && message.ahead !== target.knowledge.digest;
    const buckets = isAhead ? ALL_BUCKETS : target.entries.digests.differing(message.digests);
    const differing = new Set(buckets);
    for (const bucket of session.purpose.type === 'compare' ? [] : ALL_BUCKETS)
      if (!differing.has(bucket)) target.knowledge.raiseBucket(bucket, session.vector);
    if (buckets.length === 0) return this.complete(session);
    this.core.effects.send(peer.node.incarnation, { type: 'buckets', session: session.number, buckets });
  }

  /** The part is merged in a later tick. */
  takePart(peer: Peer, message: Part): void {
    const session = this.sessionOf(peer, message.session);
    if (session === undefined) return;
    const { stage, arrived } = session;
    const next = stage.type === 'collecting' ? stage.next : session.seq;
    if (message.seq < next || message.seq >= next + ARRIVED_MAX) return;
    arrived.set(message.seq, message);
    if (stage.type !== 'collecting') return;
    for (let part = arrived.get(next); part !== undefined; part = arrived.get(stage.next)) {
      if (part.type === 'chunk' ? part.isLast : part.clock !== null) {
        session.stage = { type: 'merging' };
        return void this.core.midway.add(this);
      }
      this.acknowledge(session, stage.next++);
    }
  }

  /** Merges one part per tick. A socket may deliver many at once, which together would block the node (S7). */
  work(): void {
    this.startNext();
    const session = this.current;
    if (session === undefined || session.stage.type === 'collecting') return;
    if (session.stage.type === 'scanning') return advance(session.stage.work) ? this.end(true) : undefined;
    const part = session.arrived.get(session.seq);
    if (part === undefined || (needsSender(session) && !this.sessionOf(session.peer, session.number))) return;
    session.arrived.delete(session.seq++);
    const isLast = part.type === 'chunk' ? this.takeChunk(session, part) : this.takeRecent(session, part);
    if (isLast) this.complete(session);
    else if (needsSender(session)) this.acknowledge(session, part.seq);
  }

  /** Returns whether this was the last part. */
  private takeChunk(session: TransferSession, message: MessageOf<'chunk'>): boolean {
    const { origins } = this.core.state;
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
    const target = this.core.state;
    const numbers = target.origins.numbers(message.replicas);
    session.staging.push(message.states, numbers);
    if (message.clock === null) return false;
    session.vector = target.origins.readChanges(session.asked, message.clock, numbers);
    session.floor = session.vector;
    this.change(session, () => session.staging.merge(contextOf(session.vector)));
    return true;
  }

  /** Sends pending writes first, because their context must not cover the new dots. */
  private change({ missed, peer }: TransferSession, take: () => void): void {
    this.stream.sendDeltas();
    missed.counting(() => this.partitions.counting(peer, take));
  }

  private complete(session: TransferSession): void {
    const { peer, purpose, floor, ahead } = session;
    const { knowledge } = this.core.state;
    invariant(floor !== undefined, 'a complete transfer has the clock of its sender');
    if (purpose.type === 'compare') {
      session.stage = {
        type: 'scanning',
        work: purpose.comparison.finish(floor, ahead === knowledge.digest),
      };
      return;
    }
    this.stream.sendDeltas();
    session.missed.raising(floor);
    knowledge.raiseAll(floor);
    peer.repair.aheadTaken = ahead;
    this.end(true);
    this.delivery.drainDue();
    this.core.signal({ type: 'pulled', peer });
    this.startNext();
  }

  private acknowledge(session: TransferSession, seq: number): void {
    session.until = this.core.now.mono + this.core.options.pullTimeoutMs;
    this.core.effects.send(session.peer.node.incarnation, { type: 'next', session: session.number, seq });
  }

  private sessionOf(peer: Peer, number: number): TransferSession | undefined {
    const { current } = this;
    if (current?.peer !== peer || current.number !== number || !needsSender(current)) return undefined;
    const isOpen = current.purpose.type === 'repair' ? isTogether(peer) : isLinked(peer);
    if (peer.replica?.generation === current.generation && isOpen) return current;
    this.fail();
    return undefined;
  }

  private startNext(): void {
    if (this.isBusy) return;
    const asked = this.comparisons.shift();
    if (asked !== undefined && !isLinked(asked.peer)) return asked.done(undefined);
    if (asked !== undefined)
      return this.begin(asked.peer, {
        type: 'compare',
        comparison: new Comparison(this.core.state),
        done: asked.done,
      });
    for (const peer of this.wanted) {
      this.wanted.delete(peer);
      if (!isTogether(peer)) continue;
      // The last clock of the peer may be old, for example after a pause. A joining node must not rely on it (S7).
      if (!this.core.hasStore || this.lacks(peer)) return this.begin(peer, { type: 'repair' });
      this.core.signal({ type: 'pulled', peer });
      if (this.isBusy) return;
    }
  }

  private begin(peer: Peer, purpose: Purpose): void {
    const { core } = this;
    invariant(this.current === undefined, 'a replica receives one transfer at a time');
    const target = core.state;
    const comparison = purpose.type === 'compare' ? purpose.comparison : undefined;
    const isWhole = comparison === undefined && core.hasStore && this.partitions.mayGetCommit;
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
      purpose,
      stage: isWhole ? { type: 'collecting', next: 0 } : { type: 'streaming' },
      asked,
      seq: 0,
      until: core.now.mono + core.options.pullTimeoutMs,
      vector: [],
      floor: undefined,
      ahead: peer.report.ahead,
      staging: new Staging(core, target, peer, comparison),
      missed: new MissedWrites(target, this.delivery),
      arrived: new Map(),
    };
    core.effects.send(peer.node.incarnation, request);
  }

  private end(isComplete: boolean): void {
    const { current, core } = this;
    this.current = undefined;
    core.midway.delete(this);
    if (current?.purpose.type === 'compare')
      return current.purpose.done(isComplete ? current.purpose.comparison : undefined);
    if (current?.floor === undefined || !core.hasStore) return;
    const { count } = current.missed;
    if (count > 0) core.effects.push({ type: 'missed', count });
  }

  private fail(): void {
    const failed = this.current;
    this.failures++;
    if (failed !== undefined) failed.peer.repair.failedAt = this.core.now.mono;
    this.end(false);
    if (failed !== undefined) this.core.signal({ type: 'pullFailed', peer: failed.peer });
    this.startNext();
  }
}

function needsSender({ stage }: TransferSession): boolean {
  return stage.type === 'streaming' || stage.type === 'collecting';
}
