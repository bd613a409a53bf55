/**
 * Encodes store messages: a type byte, then the fields in a fixed order. A value that does not fit its field
 * is a bug of this node, and throws.
 */
import type { DiskReport, Epoch, StoreMessage } from '@nest-cluster/protocol';
import { ClusterError } from '@nest-cluster/protocol';
import { writeIncarnation } from '../../codecs/node-codec.js';
import { CHOICE_STAGES, DIGESTS, LOADED, MODES, PHASES, TYPES } from './store-format.js';
import { StorePartsWriter } from './store-writer-parts.js';

export function encodeStoreMessage(message: StoreMessage, protocol?: number): Uint8Array {
  writer.start(protocol).message(message);
  return writer.finish();
}

class StoreWriter extends StorePartsWriter {
  message(message: StoreMessage): void {
    this.byte(TYPES.indexOf(message.type));
    switch (message.type) {
      case 'clock':
        this.replicas(message.replicas);
        this.clock(message.clock);
        this.flag(message.isFull);
        this.uint(message.ahead);
        this.byte(PHASES.indexOf(message.phase));
        this.incarnations(message.linkedJoiners);
        this.replica(message.side);
        this.replicas(message.apart);
        this.list(message.marks, (mark) => this.mark(mark));
        this.uint(0); // Reserved.
        this.byte(MODES.indexOf(message.recovery));
        this.uint(message.recoveryTime);
        this.flag(message.reply);
        this.epoch(message.epoch);
        return this.disk(message.disk);
      case 'retire':
        this.uint(message.after);
        this.uint(message.id);
        return this.counters(message.origins);
      case 'deltas':
        this.uint(message.stream);
        this.flag(message.isStart);
        this.replicas(message.replicas);
        this.clock(message.context);
        return this.list(message.deltas, (delta) => this.delta(delta));
      case 'resume':
        return;
      case 'ack':
        this.uint(message.generation);
        return this.uint(message.counter);
      case 'askClock':
        return this.uint(message.round);
      case 'tellClock':
        this.uint(message.round);
        this.uint(message.epoch);
        this.replicas(message.replicas);
        return this.clock(message.clock);
      case 'pull':
        this.uint(message.session);
        this.replicas(message.replicas);
        this.clock(message.clock);
        return this.flag(message.isBlank);
      case 'digests':
        this.uint(message.session);
        this.replicas(message.replicas);
        this.clock(message.clock);
        this.uint(message.ahead);
        return this.digests(message.digests);
      case 'buckets':
        this.uint(message.session);
        return this.list(message.buckets, (bucket) => this.uint(bucket));
      case 'recent':
        this.uint(message.session);
        this.uint(message.seq);
        this.replicas(message.replicas);
        this.states(message.states);
        this.flag(message.clock !== null);
        return message.clock === null ? undefined : this.clock(message.clock);
      case 'chunk':
        this.uint(message.session);
        this.uint(message.seq);
        this.replicas(message.replicas);
        this.clock(message.clock);
        this.list(message.parts, (part) => this.part(part));
        return this.flag(message.isLast);
      case 'next':
        this.uint(message.session);
        return this.uint(message.seq);
      case 'recovery':
        this.byte(MODES.indexOf(message.mode));
        return this.uint(message.time);
      case 'choice': {
        const { origin, coordinator, partition, kind, sides, absent } = message.resolution;
        this.replica(origin);
        writeIncarnation(this, coordinator);
        this.id(partition);
        this.flag(kind === 'keep');
        for (const nodes of [...sides, absent]) this.incarnations(nodes);
        return this.byte(CHOICE_STAGES.indexOf(message.stage));
      }
    }
  }

  private epoch(epoch: Epoch | undefined): void {
    this.flag(epoch !== undefined);
    if (epoch === undefined) return;
    this.uint(epoch.id);
    this.uint(epoch.next);
    this.uint(epoch.oldest);
    this.uint(epoch.youngest);
    this.uint(epoch.retired);
    this.uint(epoch.readyAt);
  }

  private disk(disk: DiskReport | undefined): void {
    this.flag(disk !== undefined);
    if (disk === undefined) return;
    this.byte(LOADED.indexOf(disk.loaded));
    this.clock(disk.behind);
    this.uint(disk.plan);
  }

  /** Their number is fixed, so it is not written. */
  private digests(digests: readonly number[]): void {
    if (digests.length !== DIGESTS)
      throw new ClusterError('CLUSTER_INVARIANT_BROKEN', `cannot be sent: ${digests.length} digests`);
    for (const digest of digests) this.uint32(digest);
  }
}

const writer = new StoreWriter();
