/**
 * Decodes store messages: the fields in a fixed order. Decoded messages always match their type, whatever
 * bytes the peer sent (W5).
 */
import type { StoreMessage } from '@nest-cluster/protocol';
import {
  BUCKETS,
  CHOICE_STAGES,
  DIGESTS,
  JOINERS_MAX,
  MARK_BYTES_MIN,
  LOADED,
  MODES,
  PART_BYTES_MIN,
  PARTS_MAX,
  PHASES,
  TYPES,
  type StoreBounds,
} from './store-format.js';
import { readIncarnation } from '../../codecs/node-codec.js';
import { StorePartsReader } from './store-reader-parts.js';

/** Undefined for anything but exactly one message within the bounds. */
export function decodeStoreMessage(
  bytes: Uint8Array,
  bounds: StoreBounds,
  protocol?: number,
): StoreMessage | undefined {
  const reader = new StoreReader(bytes, bounds, protocol);
  const message = reader.message();
  return reader.isComplete ? message : undefined;
}

class StoreReader extends StorePartsReader {
  message(): StoreMessage | undefined {
    const type = TYPES[this.byte()];
    switch (type) {
      case 'clock':
        return {
          type,
          replicas: this.names(),
          clock: this.clock(),
          isFull: this.flag(),
          ahead: this.digest(),
          phase: this.oneOf(PHASES),
          linkedJoiners: this.incarnations(JOINERS_MAX),
          side: this.replica(),
          apart: this.replicas(),
          marks: this.list(this.bounds.marksMax, MARK_BYTES_MIN, () => this.mark()),
          recovery: this.modeAfterReservedByte(),
          recoveryTime: this.uint(),
          reply: this.flag(),
          ...(this.flag() && {
            epoch: {
              id: this.uint(),
              next: this.uint(),
              oldest: this.uint(),
              youngest: this.uint(),
              retired: this.uint(),
              readyAt: this.uint(),
            },
          }),
          ...(this.flag() && {
            disk: { loaded: this.oneOf(LOADED), behind: this.clock(), plan: this.uint() },
          }),
        };
      case 'deltas':
        return {
          type,
          stream: this.uint(),
          isStart: this.flag(),
          replicas: this.names(),
          context: this.clock(),
          deltas: this.deltas(),
        };
      case 'resume':
        return { type };
      case 'ack':
        return { type, generation: this.uint(), counter: this.uint() };
      case 'askClock':
        return { type, round: this.uint() };
      case 'tellClock':
        return { type, round: this.uint(), epoch: this.uint(), replicas: this.names(), clock: this.clock() };
      case 'pull':
        return {
          type,
          session: this.uint(),
          replicas: this.names(),
          clock: this.clock(),
          isBlank: this.flag(),
        };
      case 'digests':
        return {
          type,
          session: this.uint(),
          replicas: this.names(),
          clock: this.clock(),
          ahead: this.digest(),
          digests: this.digests(),
        };
      case 'buckets':
        return { type, session: this.uint(), buckets: this.buckets() };
      case 'recent':
        return {
          type,
          session: this.uint(),
          seq: this.uint(),
          replicas: this.names(),
          states: this.batch(),
          clock: this.flag() ? this.clock() : null,
        };
      case 'chunk':
        return {
          type,
          session: this.uint(),
          seq: this.uint(),
          replicas: this.names(),
          clock: this.clock(),
          parts: this.list(PARTS_MAX, PART_BYTES_MIN, () => this.part()),
          isLast: this.flag(),
        };
      case 'next':
        return { type, session: this.uint(), seq: this.uint() };
      case 'recovery':
        return { type, mode: this.oneOf(MODES), time: this.uint() };
      case 'retire':
        return { type, after: this.uint(), id: this.uint(), origins: this.counters() };
      case 'choice':
        return {
          type,
          resolution: {
            origin: this.replica(),
            coordinator: readIncarnation(this),
            partition: this.id(),
            kind: this.flag() ? 'keep' : 'merge',
            sides: [this.incarnations(JOINERS_MAX), this.incarnations(JOINERS_MAX)],
            absent: this.incarnations(JOINERS_MAX),
          },
          stage: this.oneOf(CHOICE_STAGES),
        };
      case undefined:
        this.fail();
        return undefined;
    }
  }

  private digests(): number[] {
    const digests: number[] = [];
    for (let left = DIGESTS; left > 0 && !this.isFailed; left--) digests.push(this.uint32());
    return digests;
  }

  /** Ascending, so there are no duplicates. */
  private buckets(): number[] {
    let least = 0;
    return this.list(BUCKETS, 1, () => {
      const bucket = this.uint(BUCKETS - 1);
      if (bucket < least) this.fail();
      least = bucket + 1;
      return bucket;
    });
  }

  private modeAfterReservedByte(): (typeof MODES)[number] {
    this.uint(0);
    return this.oneOf(MODES);
  }
}
