/**
 * The state machine of the replicated store. It passes each input to the responsible part.
 */
import { plausibleMax, type Instant } from '../instant.js';
import type { Incarnation } from '../node.js';
import type { Core } from './core.js';
import type {
  DroppedChanges,
  ReplicaConfig,
  StoreEffect,
  StoreInput,
  StoreMachine,
  StoreStatus,
} from './machine.js';
import type { StoreMessage } from './message.js';
import { Handover } from './replication/handover.js';
import { MIXED_RELEASES, type Protocol5Message } from './protocol-5.js';
import { NextVoters } from './replication/next-voters.js';
import { Parts } from './parts.js';
import { isLinked, isTogether } from './replication/peers.js';
import type { EntryView, ReadValue, StoredValue } from './state/entry.js';
import { statusOf } from './status.js';

/** Creates the replica of one node. The first input must be `start`. */
export function createReplica(config: ReplicaConfig): StoreMachine {
  return new StoreReplica(config);
}

/** Maximum number of keys that expire in one tick. The next tick follows immediately. */
const EXPIRIES_PER_TICK = 512;

class StoreReplica implements StoreMachine {
  private readonly parts: Parts;
  private readonly core: Core;
  private readonly handover: Handover;
  private readonly nextVoters: NextVoters;

  constructor(config: ReplicaConfig) {
    this.parts = new Parts(config);
    this.core = this.parts.core;
    this.handover = new Handover(this.core);
    this.nextVoters = new NextVoters(this.core);
  }

  get bytes(): number {
    return this.core.state.entries.table.bytes;
  }

  get size(): number {
    return this.core.state.entries.size;
  }

  value(key: string, readWall: () => number): StoredValue | undefined {
    return this.core.state.entries.table.value(key, readWall);
  }

  cache(key: string, value: ReadValue): void {
    this.core.state.entries.table.cache(key, value);
  }

  lookup(key: string): ReturnType<StoreMachine['lookup']> {
    const { entries, origins } = this.core.state;
    const entry = entries.table.get(key);
    return entry && { ...entry, writer: origins.at(entry.origin).replica };
  }

  entries(): IterableIterator<readonly [string, EntryView]> {
    return this.core.state.entries.table[Symbol.iterator]();
  }

  step(input: StoreInput, now: Instant): StoreEffect[] {
    this.core.now = now;
    this.core.pauses.step(now);
    this.core.state.origins.counterMax = plausibleMax(now.wall);
    if (input.type !== 'tick') this.parts.clocks.wake();
    this.handle(input);
    this.nextVoters.review();
    this.parts.writeResolved();
    this.parts.skipForgedCounters();
    return this.core.effects.take();
  }

  nextDeadline(): number {
    const { core } = this;
    if (this.parts.stream.waits) return -Infinity;
    if (this.parts.writing.hasWork) return core.now.mono;
    return Math.min(
      core.acks.nextDeadline,
      core.state.entries.expiry.next - core.now.wall + core.now.mono,
      this.parts.clocks.nextDeadline,
      this.parts.delivery.nextDeadline,
      this.parts.sender.nextDeadline,
      this.parts.receiver.nextDeadline,
      this.parts.readiness.nextDeadline,
      this.parts.partitions.nextDeadline,
      this.parts.choices.nextDeadline,
    );
  }

  status(): StoreStatus {
    return statusOf(this.core, this.parts.recovery.mode, this.parts.partitions.list());
  }

  dropped(): readonly DroppedChanges[] {
    return this.parts.differences.dropped();
  }

  check(): void {
    this.core.state.check();
  }

  dots(): ReturnType<StoreMachine['dots']> {
    return this.core.state.dots();
  }

  private handle(input: StoreInput): void {
    const { core } = this;
    switch (input.type) {
      case 'write':
        return this.parts.writing.write(input.id, input.key, input.value, input.ttlMs, input.ack);
      case 'delete':
        return this.parts.writing.delete(input.id, input.key, input.ack);
      case 'clear':
        return this.parts.writing.clear(input.id, input.ack);
      case 'message':
        return this.receive(input.from, input.message);
      case 'handOver': {
        const lacking = this.handover.lacking();
        if (lacking.length === 0) core.effects.push({ type: 'handedOver' });
        return this.parts.clocks.sendClock(lacking, true);
      }
      case 'prepare':
        return this.parts.clocks.sendClock(this.nextVoters.propose(input.proposal), true);
      case 'flush':
        return this.parts.stream.flush();
      case 'tick':
        return this.tick();
      case 'start':
        this.parts.clocks.start();
        return this.parts.readiness.start();
      case 'discoveryCompleted':
        return this.parts.readiness.discoveryCompleted();
      case 'discoveryReopened':
        return this.parts.readiness.discoveryReopened();
      case 'peerUp':
        this.parts.lifecycle.up(input.node);
        return this.parts.sendFirstClock(input.node);
      case 'peerDown':
        this.parts.lifecycle.down(input.node, input.left);
        return this.parts.review();
      case 'linkOpened':
        this.parts.lifecycle.opened(input.peer);
        return this.parts.sendFirstClock(input.peer);
      case 'linkClosed':
        this.parts.lifecycle.closed(input.incarnation);
        return this.parts.review();
      case 'congested':
        return this.parts.lifecycle.congested(input.incarnation);
      case 'drained':
        return this.parts.restartStream(this.parts.lifecycle.drained(input.incarnation));
      case 'quorum':
        core.acks.needed = input.needed;
        core.acks.listed = input.listed ?? [];
        this.nextVoters.listed(input.listVersion ?? 0);
        core.voterCount = input.voters;
        this.parts.writing.up = input.up;
        core.acks.review();
        return this.parts.review();
      case 'registerAnswered':
        return this.parts.choices.registerAnswered(input.operation, input.outcome);
      case 'recovery':
        return this.parts.recovery.choose(input.mode);
      case 'resolve':
        return this.parts.choices.resolve(input.id, input.partition, input.choice);
      case 'diff':
        return this.parts.differences.dryRun(input.id, input.partition);
    }
  }

  private receive(from: Incarnation, message: StoreMessage): void {
    const peer = this.core.peers.get(from);
    if (peer === undefined || !isLinked(peer) || !this.parts.originLimit.hasRoomFor(message)) return;
    switch (message.type) {
      case 'deltas':
        this.parts.stream.sendDeltas();
        this.parts.delivery.receive(peer, message);
        return message.isStart ? this.parts.clocks.started(peer) : undefined;
      case 'resume':
        return this.parts.stream.reopen(peer);
      case 'ack':
        if (isTogether(peer)) this.parts.stream.acked(peer, message.generation, message.counter);
        return;
      case 'clock':
        this.parts.clocks.receive(peer, message);
        return this.parts.review();
      case 'pull':
        return this.parts.sender.begin(peer, message);
      case 'buckets':
        return this.parts.sender.choose(peer, message);
      case 'next':
        return this.parts.sender.next(peer, message.session, message.seq);
      case 'digests':
        return this.parts.receiver.takeDigests(peer, message);
      case 'recent':
      case 'chunk':
        return this.parts.receiver.takePart(peer, message);
      case 'recovery':
        return this.parts.recovery.adopt(message.mode, message.time);
      case 'choice':
        return this.parts.choices.receive(peer, message);
      case 'choose':
        return this.core.effects.send(from, {
          type: 'chosen',
          request: message.request,
          refusal: MIXED_RELEASES,
        });
      default:
        message satisfies Protocol5Message;
    }
  }

  private tick(): void {
    const { core } = this;
    const { mono, wall } = core.now;
    this.parts.stream.flush();
    this.parts.writing.work();
    core.state.entries.expire(wall, EXPIRIES_PER_TICK);
    core.acks.expire(mono);
    this.parts.sender.work();
    if (this.parts.delivery.hasWork) this.parts.delivery.drainDue();
    this.parts.receiver.work();
    this.parts.receiver.expire(mono);
    for (const peer of this.parts.delivery.late()) {
      peer.inbox.blockedSince = mono;
      if (core.phase === 'ready') this.parts.receiver.want(peer);
    }
    this.parts.clocks.tick();
    this.parts.review();
    this.parts.partitions.tick();
    this.parts.recovery.tick();
    this.parts.choices.tick();
    this.parts.differences.tick();
    this.parts.lag.tick();
    this.parts.stream.flush();
    if (this.parts.isQuiet) this.parts.originLimit.forget();
  }
}
