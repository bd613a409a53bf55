/**
 * Requests of this node to its replica: writes, choices and dry runs. Each is settled by the replica's
 * answer.
 */
import {
  ClusterError,
  type AckLevel,
  type Choice,
  type StoreInput,
  type StoreOptions,
} from '@nest-cluster/protocol';
import type { Durations } from '../../support/durations.js';
import { checkKey } from '../../codecs/store-key.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { Runtime } from '../../support/runtime.js';
import { HeldWrites } from './held-writes.js';
import { PendingWrites } from './pending-writes.js';
import type { ReplicaDriver, ReplicaNews } from './replica-driver.js';

type DryRun = Extract<ReplicaNews, { readonly type: 'diff' }>;

type Change = Extract<StoreInput, { readonly type: 'write' | 'delete' | 'clear' }>;

/** What the requests need from the store, beside its replica. */
interface Owner {
  lacksQuorum(ack: AckLevel): boolean;
  /** A write was refused, because too many wait. */
  noteBusy(): void;
}

export class ReplicaRequests {
  private readonly held: HeldWrites;
  private readonly pending: PendingWrites;
  /** Results of dry runs, until their callers take them. */
  private readonly diffs = new Map<number, DryRun>();
  /** A write has not asked for a quorum since the last `spread` began. */
  private hasWeakWrites = false;
  private spreading: Promise<void> | undefined;
  /** Writes, deletes and purges since the application started. */
  writes = 0;

  constructor(
    private readonly options: StoreOptions,
    runtime: Runtime,
    private readonly owner: Owner,
  ) {
    this.held = new HeldWrites(options, runtime);
    this.pending = new PendingWrites(runtime);
  }

  /** Number of writes that wait for a quorum before the replica gets them. */
  get heldWrites(): number {
    return this.held.size;
  }

  write(
    replica: ReplicaDriver,
    key: string,
    value: unknown,
    ttlMs: number,
    ack: AckLevel,
    check?: () => void,
  ): Promise<void> {
    checkKey(key, this.options.keyBytesMax);
    const { text } = StoreValue.of(value, this.options.valueBytesMax);
    const done = this.change(replica, key, text.length, ack, check, (id) => ({
      type: 'write',
      id,
      key,
      value: text,
      ttlMs,
      ack,
    }));
    return paced(done, ack, replica);
  }

  /** The write with this hybrid time has been counted. */
  fill(replica: ReplicaDriver, key: string, value: StoreValue, time: number, ack: AckLevel): Promise<void> {
    this.hasWeakWrites ||= ack !== 'quorum';
    return this.ask(replica, (id) => ({ type: 'fill', id, key, value: value.text, time, ack }), false);
  }

  delete(replica: ReplicaDriver, key: string, ack: AckLevel, check?: () => void): Promise<void> {
    checkKey(key, this.options.keyBytesMax);
    const done = this.change(replica, key, 0, ack, check, (id) => ({ type: 'delete', id, key, ack }));
    return paced(done, ack, replica);
  }

  clear(replica: ReplicaDriver, ack: AckLevel, check?: () => void): Promise<void> {
    return this.change(replica, undefined, 0, ack, check, (id) => ({ type: 'clear', id, ack }));
  }

  catchUp(replica: ReplicaDriver): Promise<void> {
    return this.ask(replica, (id) => ({ type: 'catchUp', id }), false);
  }

  spread(replica: ReplicaDriver): Promise<void> | undefined {
    if (!this.hasWeakWrites) return this.spreading;
    this.hasWeakWrites = false;
    const spreading = this.ask(replica, (id) => ({ type: 'spread', id }), false)
      .catch(() => void (this.hasWeakWrites = true))
      .then(() => {
        if (this.spreading === spreading) this.spreading = undefined;
      });
    return (this.spreading = spreading);
  }

  resolve(replica: ReplicaDriver, partition: string, choice: Choice): Promise<void> {
    return this.ask(replica, (id) => ({ type: 'resolve', id, partition, choice }));
  }

  async diff(replica: ReplicaDriver, partition: string): Promise<DryRun> {
    const done = this.ask(replica, (id) => ({ type: 'diff', id, partition }));
    const { lastId: id } = this.pending;
    await done;
    const diff = this.diffs.get(id);
    this.diffs.delete(id);
    if (diff === undefined)
      throw new ClusterError('CLUSTER_INVARIANT_BROKEN', 'a dry run ended without a result');
    return diff;
  }

  /** Settles the request that belongs to the answer. */
  answered(answer: Extract<ReplicaNews, { readonly type: 'acked' | 'failed' | 'diff' }>): void {
    if (answer.type === 'failed')
      return this.pending.failed(answer.id, new ClusterError(answer.code, answer.reason));
    if (answer.type === 'diff') this.diffs.set(answer.id, answer);
    this.pending.done(answer.id);
  }

  /** The incarnation has ended, so its replica no longer answers. */
  stopped(reason: string): void {
    this.held.rejectAll(new ClusterError('CLUSTER_STOPPED', `${reason}; nothing was written`));
    this.pending.failAll(new ClusterError('CLUSTER_STOPPED', `${reason}; the write may still spread`));
  }

  /** Times until acknowledgement. */
  durations(): Durations {
    return this.pending.durations();
  }

  /** `key` is undefined for a `clear`. */
  private change(
    replica: ReplicaDriver,
    key: string | undefined,
    bytes: number,
    ack: AckLevel,
    check: (() => void) | undefined,
    make: (id: number) => Change,
  ): Promise<void> {
    const { held, owner } = this;
    this.writes++;
    if (!owner.lacksQuorum(ack) && (held.size === 0 || ack !== 'quorum')) {
      const written = this.send(replica, ack, make);
      if (held.size > 0) held.notePassing(key, written);
      return written;
    }
    if (held.isFull) {
      owner.noteBusy();
      return Promise.reject(
        new ClusterError('CLUSTER_STORE_BUSY', 'too many writes wait for a quorum; nothing was written'),
      );
    }
    return held.hold({
      key,
      bytes,
      lacksQuorum: () => owner.lacksQuorum(ack),
      send: (later) => {
        check?.();
        if (later === undefined) return this.send(replica, ack, make);
        return Promise.all([later, this.ask(replica, (id) => ({ type: 'spread', id }))]).then(
          () => undefined,
        );
      },
    });
  }

  private send(replica: ReplicaDriver, ack: AckLevel, make: (id: number) => Change): Promise<void> {
    this.hasWeakWrites ||= ack !== 'quorum';
    return this.ask(replica, make);
  }

  private ask(replica: ReplicaDriver, make: (id: number) => StoreInput, isTimed = true): Promise<void> {
    const done = this.pending.begin(isTimed);
    replica.feed(make(this.pending.lastId));
    return done;
  }
}

/** Only `ack: 'local'` needs this. Other writers already wait for acknowledgements (S6). */
function paced(done: Promise<void>, ack: AckLevel, { roomOpens }: ReplicaDriver): Promise<void> {
  return ack === 'local' && roomOpens !== undefined ? done.then(() => roomOpens) : done;
}
