/** Encodes the parts of store messages. Values are encoded already. */
import type {
  BucketPart,
  Clock,
  Delta,
  Incarnation,
  KeyState,
  Mark,
  Replica,
  StoredValue,
} from '@nest-cluster/protocol';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { NAME_BYTES_MAX } from '../../codecs/limits.js';
import { writeIncarnation } from '../../codecs/node-codec.js';
import { LEFT_OUT, TEXT_BYTES_MAX } from './store-format.js';

/** Above any key limit. The data plane has checked the key. */
const KEY_BYTES_MAX = 4_096;

/** Encoded replicas. The same few appear in every message. */
const replicaBytes = new WeakMap<Replica, Uint8Array>();

export class StorePartsWriter extends ByteWriter {
  protected list<Item>(items: readonly Item[], write: (item: Item) => void): void {
    this.uint(items.length);
    for (const item of items) write(item);
  }

  protected id(id: string): void {
    this.text(id, TEXT_BYTES_MAX);
  }

  protected incarnations(incarnations: readonly Incarnation[]): void {
    this.list(incarnations, (incarnation) => writeIncarnation(this, incarnation));
  }

  protected replicas(replicas: readonly Replica[]): void {
    this.list(replicas, (replica) => this.replica(replica));
  }

  protected replica(replica: Replica): void {
    let bytes = replicaBytes.get(replica);
    if (bytes === undefined) {
      const alone = new ByteWriter().start();
      alone.text(replica.name, NAME_BYTES_MAX);
      writeIncarnation(alone, replica.incarnation);
      alone.uint(replica.generation);
      replicaBytes.set(replica, (bytes = alone.finish()));
    }
    this.rest(bytes);
  }

  protected clock(clock: Clock): void {
    this.uint(clock.length);
    for (const { origin, counter } of clock) {
      this.uint(origin);
      this.uint(counter);
    }
  }

  protected delta({ counter, key, value, time, expiresAt, beyond }: Delta): void {
    this.uint(counter);
    this.utf8(key, KEY_BYTES_MAX);
    this.value(value);
    this.uint(time);
    this.uint(expiresAt);
    this.pairs(beyond ?? []);
  }

  protected states(states: readonly KeyState[]): void {
    this.uint(states.length);
    for (const { key, siblings } of states) {
      this.utf8(key, KEY_BYTES_MAX);
      this.uint(siblings.length);
      for (const { origin, counter, value, time, expiresAt } of siblings) {
        this.uint(origin);
        this.uint(counter);
        this.value(value);
        this.uint(time);
        this.uint(expiresAt);
      }
    }
  }

  protected part({ bucket, states, dots, beyond, isLast }: BucketPart): void {
    this.uint(bucket);
    this.states(states);
    this.flag(dots !== null);
    if (dots !== null) this.pairs(dots);
    this.pairs(beyond ?? []);
    this.flag(isLast);
  }

  protected counters(counters: readonly { readonly replica: Replica; readonly counter: number }[]): void {
    this.list(counters, ({ replica, counter }) => {
      this.replica(replica);
      this.uint(counter);
    });
  }

  protected mark({ name, count, stable, votes }: Mark): void {
    this.text(name, NAME_BYTES_MAX);
    this.uint(count);
    this.uint(stable);
    this.flag(votes);
  }

  /**
   * A flat list: origin, counter, origin, counter… Throws for an odd length, because `uint` rejects
   * fractions.
   */
  private pairs(pairs: readonly number[]): void {
    this.uint(pairs.length / 2);
    for (const number of pairs) this.uint(number);
  }

  /** An encoded value is never empty, so an empty text stands for no value. */
  private value(value: StoredValue | undefined): void {
    if (value === undefined) return this.uint(0);
    const text = (typeof value === 'string' ? value : value.text) || LEFT_OUT;
    this.uint(text.length);
    this.latin1(text);
  }
}
