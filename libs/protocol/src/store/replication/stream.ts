/**
 * The outgoing stream of this node's writes (S1, S2). A write is applied locally at once. All writes of a turn are sent to the
 * peers in one message. One acknowledgement per peer and turn covers all received writes.
 */
import type { Core } from '../core.js';
import type { AckLevel } from '../machine.js';
import type { Delta } from '../message-parts.js';
import { textOf, type StoredValue } from '../state/entry.js';
import { bucketOf } from '../state/key-map.js';
import { ReplicaList } from '../state/replica-list.js';
import type { Deltas } from './inbox.js';
import { isTogether, type Peer } from './peers.js';

export class Stream {
  private number = 0;
  /** Writes of this turn. `beyond` still has this node's origin indexes. */
  private outbox: Delta[] = [];
  private outboxBytes = 0;
  private hasAcks = false;

  constructor(private readonly core: Core) {}

  /** Whether messages wait for the end of the turn. */
  get waits(): boolean {
    return this.outbox.length > 0 || this.hasAcks;
  }

  /** Writes a value. An undefined value deletes the key. */
  write(id: number, key: string, value: StoredValue | undefined, ttlMs: number, ack: AckLevel): void {
    this.appendWrite(key, value, ttlMs);
    this.core.acks.add(id, this.core.counter, ack, this.core.now.mono);
  }

  /** Creates the next dot of this node. */
  appendWrite(
    key: string,
    value: StoredValue | undefined,
    ttlMs: number,
    time = this.core.time.next(this.core.now.wall),
  ): void {
    const { core } = this;
    const { origins, entries, knowledge } = core.state;
    const { self } = origins;
    const { wall } = core.now;
    const beyond = knowledge.isPartial ? knowledge.beyond(bucketOf(key)) : undefined;
    const expiresAt = ttlMs > 0 && value !== undefined ? Math.floor(wall) + ttlMs : 0;
    const counter = self.counter + 1;
    entries.expireIfDue(key, core.expiredUpTo);
    let logged = key;
    if (value === undefined) entries.delete(key);
    else logged = entries.write(key, { origin: self.index, counter, value, time, expiresAt });
    origins.append(self, logged);
    if (core.peers.targets().length === 0) return;
    this.outbox.push({ counter, key, value, time, expiresAt, beyond });
    this.outboxBytes += key.length + (value === undefined ? 0 : textOf(value).length);
    const { batchEntriesMax, batchBytesMax } = core.options;
    if (this.outbox.length >= batchEntriesMax || this.outboxBytes >= batchBytesMax) this.sendDeltas();
  }

  /** Starts the stream to the peer. */
  open(peer: Peer): void {
    if (peer.flow !== 'idle' || !isTogether(peer)) return;
    this.sendDeltas();
    const { origins } = this.core.state;
    const names = new ReplicaList(origins);
    names.number(origins.self.index);
    const context = names.clock();
    const { replicas } = names;
    const start: Deltas = {
      type: 'deltas',
      stream: this.number,
      isStart: true,
      replicas,
      context,
      deltas: [],
    };
    this.core.effects.send(peer.node.incarnation, start);
    this.core.peers.setFlow(peer, 'streaming');
  }

  /** Starts the stream again after the peer has lost it. */
  reopen(peer: Peer): void {
    if (peer.flow === 'streaming') this.core.peers.setFlow(peer, 'idle');
    this.open(peer);
  }

  /** Requests a new start of a peer's stream after a gap. */
  lose(peer: Peer): void {
    if (peer.inbox.isLost) return;
    peer.inbox.lose();
    this.core.effects.send(peer.node.incarnation, RESUME);
  }

  /** Repeats the requests for lost streams. */
  resumeAll(): void {
    for (const peer of this.core.peers.all())
      if (isTogether(peer) && peer.inbox.isLost) this.core.effects.send(peer.node.incarnation, RESUME);
  }

  /** Schedules an acknowledgement to the peer for the end of the turn. */
  scheduleAck(peer: Peer): void {
    peer.acks.isOwed = true;
    this.hasAcks = true;
  }

  scheduleAcks(): void {
    for (const peer of this.core.peers.all()) if (isTogether(peer)) this.scheduleAck(peer);
  }

  acked(peer: Peer, generation: number, counter: number): void {
    if (generation !== this.core.self.generation || counter <= peer.acks.counter) return;
    peer.acks.counter = Math.min(counter, this.core.counter);
    this.core.acks.review();
  }

  /** Sends all pending messages. Called at the end of a turn. */
  flush(): void {
    this.sendDeltas();
    if (!this.hasAcks) return;
    this.hasAcks = false;
    for (const peer of this.core.peers.all()) {
      if (!peer.acks.isOwed) continue;
      peer.acks.isOwed = false;
      if (!isTogether(peer) || peer.flow === 'congested' || peer.replica === undefined) continue;
      const { generation } = peer.replica;
      const counter = this.core.held(this.core.state.origins.at(peer.origin));
      this.core.effects.send(peer.node.incarnation, { type: 'ack', generation, counter });
    }
  }

  /**
   * Must run before entries of a peer are merged. The context of a message must not cover dots that the writer learned after its
   * writes.
   */
  sendDeltas(): void {
    if (this.outbox.length === 0) return;
    const { state, effects, peers } = this.core;
    const { origins } = state;
    const deltas = this.outbox;
    this.outbox = [];
    this.outboxBytes = 0;
    const to = peers.targets();
    if (to.length === 0) return;
    const names = new ReplicaList(origins);
    names.number(origins.self.index);
    const context = names.clock(origins.takePending().filter((origin) => origin !== origins.self));
    for (let at = 0; at < deltas.length; at++) {
      const delta = deltas[at] as Delta;
      if (delta.beyond !== undefined) deltas[at] = { ...delta, beyond: names.pairs(delta.beyond) };
    }
    const { replicas } = names;
    const message: Deltas = {
      type: 'deltas',
      stream: ++this.number,
      isStart: false,
      replicas,
      context,
      deltas,
    };
    effects.push({ type: 'send', to, message });
  }
}

const RESUME = { type: 'resume' } as const;
