/**
 * Jobs and locks wait for the earlier writes of their node, so a cache gives way when the links are full (S14). Its key gets an empty
 * value at once, because a delete would miss an older value that is still on its way. The real value follows when the links have room,
 * with the time of the empty one. Under a lasting overload, it is left out.
 */
import {
  textOf,
  wallOf,
  type AckLevel,
  type ClusterError,
  type StoreMachine,
  type StoreOptions,
} from '@nest-cluster/protocol';
import { CacheRefusal } from '../../backend/cache-refusal.js';
import type { Runtime } from '../../support/runtime.js';
import { StoreValue } from '../../codecs/store-value.js';
import type { ReplicaDriver } from './replica-driver.js';
import type { ReplicaRequests } from './replica-requests.js';

const WAITING_BYTES_MAX = 64 * 1024 * 1024;
/** A second write of the key would cost more than such a value saves by waiting. */
const SMALL_BYTES = 512;
const EMPTY = StoreValue.of(undefined, SMALL_BYTES);

interface Fill {
  readonly key: string;
  readonly value: StoreValue;
  readonly ack: AckLevel;
  /** Hybrid time of its empty value. */
  readonly time: number;
  /** Monotonic time after which it is left out. */
  readonly until: number;
  readonly resolve: (written?: Promise<void>) => void;
  readonly reject: (error: ClusterError) => void;
}

/** The writes of caches in one incarnation. */
export class CacheFills {
  /** In the order of their calls. */
  private readonly waiting = new Set<Fill>();
  private bytes = 0;
  private isSending = false;

  constructor(
    private readonly machine: StoreMachine,
    private readonly replica: ReplicaDriver,
    private readonly requests: ReplicaRequests,
    private readonly options: StoreOptions,
    private readonly runtime: Runtime,
  ) {}

  /** Otherwise the value of a cache is written like any other. */
  get isNeeded(): boolean {
    return this.waiting.size > 0 || this.replica.hasFullLinks;
  }

  /** A value waits for `writeTimeoutMs` on any node, and gets as long again for its way. */
  awaitsFill(key: string): boolean {
    const { machine, options, runtime } = this;
    const entry = machine.lookup(key);
    if (entry === undefined || runtime.wall() > wallOf(entry.time) + 2 * options.writeTimeoutMs) return false;
    return textOf(entry.value) === EMPTY.text;
  }

  writeValue(key: string, given: unknown, ttlMs: number, ack: AckLevel): Promise<void> {
    const { machine, replica, requests, options } = this;
    const value = StoreValue.of(given, options.valueBytesMax);
    const isOverloaded = replica.detectOverload();
    if (isOverloaded ? value.equals(EMPTY) : value.byteLength <= SMALL_BYTES)
      return requests.write(replica, key, value, ttlMs, ack);
    const before = machine.lookup(key)?.time;
    const emptied = requests.write(replica, key, EMPTY, ttlMs, ack);
    const time = machine.lookup(key)?.time;
    // The replica may refuse the empty value, or hold it back during a choice for a partition.
    const isEmptied = time !== undefined && time !== before;
    if (isOverloaded || !isEmptied || this.bytes + value.byteLength > WAITING_BYTES_MAX)
      return emptied.then(() => Promise.reject(new CacheRefusal()));
    const until = this.runtime.mono() + options.writeTimeoutMs;
    const filled = new Promise<void>((resolve, reject) => {
      this.waiting.add({ key, value, ack, time, until, resolve, reject });
    });
    this.bytes += value.byteLength;
    if (!this.isSending) void this.sendFills();
    return Promise.all([emptied, filled]).then(() => undefined);
  }

  /** Without an error, the values count as written and then deleted. */
  dropFills(error?: ClusterError): void {
    for (const fill of this.waiting)
      if (error) fill.reject(error);
      else fill.resolve();
    this.waiting.clear();
    this.bytes = 0;
  }

  private async sendFills(): Promise<void> {
    const { replica } = this;
    this.isSending = true;
    for (const fill of this.waiting) {
      if (replica.hasFullLinks) await replica.roomOpens;
      if (!this.waiting.delete(fill)) continue;
      this.bytes -= fill.value.byteLength;
      this.sendFill(fill);
    }
    this.isSending = false;
  }

  private sendFill({ key, value, ack, time, until, resolve, reject }: Fill): void {
    const { replica, runtime } = this;
    if (runtime.mono() > until || replica.detectOverload()) return reject(new CacheRefusal());
    resolve(this.requests.fill(replica, key, value, time, ack));
  }
}
