/**
 * Decodes the parts of store messages. Every length and index is checked while it is read (W5). Values are
 * validated but stay encoded.
 */
import type {
  BucketPart,
  Clock,
  Delta,
  Incarnation,
  KeyState,
  Mark,
  NodeName,
  Replica,
  WireSibling,
} from '@nest-cluster/protocol';
import { ByteReader } from '../../codecs/byte-reader.js';
import { NAME_BYTES_MAX, INCARNATION_BYTES } from '../../codecs/limits.js';
import { readIncarnation } from '../../codecs/node-codec.js';
import {
  BUCKETS,
  CLOCK_ENTRY_BYTES_MIN,
  DELTA_BYTES_MIN,
  DOTS_MAX,
  PAIR_BYTES_MIN,
  REPLICA_BYTES_MIN,
  REPLICAS_MAX,
  SIBLING_BYTES_MIN,
  SIBLINGS_EXCESS,
  STATE_BYTES_MIN,
  TEXT_BYTES_MAX,
  COUNTER_BYTES_MIN,
  type StoreBounds,
} from './store-format.js';
import { isValue } from '../../codecs/value-check.js';

/** Size of a replica without its name, when length and generation take one byte each. */
const REPLICA_BYTES_BESIDE = 18;
const REPLICAS_KNOWN_MAX = 1_024;
const UINT32_MAX = 0xffff_ffff;

/** Decoded replicas by their bytes. The same few appear in every message. */
const replicasKnown = new Map<string, Replica>();

export class StorePartsReader extends ByteReader {
  /** Number of replicas in this message. Every origin is an index into them. */
  private named = 0;
  /** Number of keys that this message may still contain. */
  private keysLeft: number;

  constructor(
    bytes: Uint8Array,
    protected readonly bounds: StoreBounds,
    protocol?: number,
  ) {
    super(bytes, protocol);
    this.keysLeft = bounds.batchEntriesMax;
  }

  protected oneOf<const Item>(items: readonly [Item, ...Item[]]): Item {
    const item = items[this.byte()];
    if (item === undefined) this.fail();
    return item ?? items[0];
  }

  protected id(): string {
    return this.text(TEXT_BYTES_MAX);
  }

  protected digest(): number {
    return this.uint(UINT32_MAX);
  }

  protected incarnations(max: number): Incarnation[] {
    return this.list(max, INCARNATION_BYTES, () => readIncarnation(this));
  }

  /** The replica list of this message. */
  protected names(): Replica[] {
    const replicas = this.replicas();
    this.named = replicas.length;
    return replicas;
  }

  protected replicas(): Replica[] {
    return this.list(REPLICAS_MAX, REPLICA_BYTES_MIN, () => this.replica());
  }

  protected replica(): Replica {
    const bytes = this.ahead(REPLICA_BYTES_BESIDE);
    const known = replicasKnown.get(bytes);
    if (known !== undefined) {
      this.skip(bytes.length);
      return known;
    }
    const begin = this.taken;
    const name = this.text(NAME_BYTES_MAX) as NodeName;
    const replica = { name, incarnation: readIncarnation(this), generation: this.uint() };
    if (this.isFailed || this.taken - begin !== bytes.length) return replica;
    if (replicasKnown.size >= REPLICAS_KNOWN_MAX) replicasKnown.clear();
    replicasKnown.set(bytes, replica);
    return replica;
  }

  protected clock(): Clock {
    return this.list(REPLICAS_MAX, CLOCK_ENTRY_BYTES_MIN, () => ({
      origin: this.origin(),
      counter: this.uint(),
    }));
  }

  protected delta(): Delta {
    return {
      counter: this.positive(),
      key: this.utf8(this.bounds.keyBytesMax),
      value: this.value(),
      time: this.uint(),
      expiresAt: this.uint(),
      beyond: this.beyond(),
    };
  }

  protected deltas(): Delta[] {
    return this.list(this.bounds.batchEntriesMax, DELTA_BYTES_MIN, () => this.delta());
  }

  /** The states of a batch. A batch may have several parts, which share one limit. */
  protected batch(): KeyState[] {
    const states = this.states(this.keysLeft);
    this.keysLeft -= states.length;
    return states;
  }

  /** A joining node reads millions of them, so this creates no closures. */
  protected states(max: number): KeyState[] {
    const states: KeyState[] = [];
    for (let left = this.count(max, STATE_BYTES_MIN); left > 0 && !this.isFailed; left--)
      states.push({ key: this.utf8(this.bounds.keyBytesMax), siblings: this.siblings() });
    return states;
  }

  protected part(): BucketPart {
    return {
      bucket: this.uint(BUCKETS - 1),
      states: this.batch(),
      dots: this.flag() ? this.pairs(DOTS_MAX) : null,
      beyond: this.beyond(),
      isLast: this.flag(),
    };
  }

  protected counters(): { replica: Replica; counter: number }[] {
    return this.list(REPLICAS_MAX, COUNTER_BYTES_MIN, () => ({
      replica: this.replica(),
      counter: this.uint(),
    }));
  }

  protected mark(): Mark {
    const name = this.text(NAME_BYTES_MAX) as NodeName;
    return { name, count: this.uint(), stable: this.uint(), votes: this.flag() };
  }

  private origin(): number {
    const origin = this.uint();
    if (origin >= this.named) this.fail();
    return origin;
  }

  private positive(): number {
    const value = this.uint();
    if (value === 0) this.fail();
    return value;
  }

  /** A flat list: origin, counter, origin, counter… */
  private pairs(max: number): number[] {
    const pairs: number[] = [];
    for (let left = this.count(max, PAIR_BYTES_MIN); left > 0 && !this.isFailed; left--)
      pairs.push(this.origin(), this.uint());
    return pairs;
  }

  private beyond(): readonly number[] | undefined {
    const pairs = this.pairs(REPLICAS_MAX);
    return pairs.length === 0 ? undefined : pairs;
  }

  /** An encoded value is never empty, so an empty text stands for no value. */
  private value(): string | undefined {
    const length = this.uint(this.bounds.valueBytesMax);
    if (length === 0) return undefined;
    const text = this.latin1(length);
    if (this.isFailed) return undefined;
    if (!isValue(text)) this.fail();
    return text;
  }

  /** Most keys have one. An array that grows would take 17 places for it. */
  private siblings(): WireSibling[] {
    const count = this.count(this.bounds.siblingsMax * SIBLINGS_EXCESS, SIBLING_BYTES_MIN);
    if (count === 0) return [];
    const siblings = [this.sibling()];
    for (let left = count - 1; left > 0 && !this.isFailed; left--) siblings.push(this.sibling());
    return siblings;
  }

  private sibling(): WireSibling {
    return {
      origin: this.origin(),
      counter: this.positive(),
      value: this.someValue(),
      time: this.uint(),
      expiresAt: this.uint(),
    };
  }

  private someValue(): string {
    const value = this.value();
    if (value === undefined) this.fail();
    return value ?? '';
  }
}
