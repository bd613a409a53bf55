/**
 * The origins that this node knows, each with a small index for use in memory, and the number of its known dots. These counters
 * are the clock of the node. The indexes are local. Messages use their own list of replicas.
 */
import type { Clock } from '../message-parts.js';
import { replicaId, compareReplicas, type Replica } from './entry.js';
import { hashText, mix } from '../../hash.js';
import { ChangeLog } from './log.js';
import type { VersionVector } from './version-vector.js';

/** Maximum number of replicas in a message. This also limits the size of a full clock. */
export const ORIGINS_MAX = 65_536;

/** Number of clock rounds that repeat a change, because messages may be lost. */
const NEWS_ROUNDS = 3;

export class Origin {
  /** This node knows the dots 1 to `counter`. */
  counter = 0;
  /** Its disk has the dots up to this one (R1). */
  synced = 0;
  readonly log = new ChangeLog();
  readonly hash: number;
  /** Number of clock rounds that still include this origin. */
  news = NEWS_ROUNDS;
  private sentCounter = 0;
  /** Whether the counter has changed since the last message of the stream. */
  isPending = false;

  constructor(
    readonly index: number,
    readonly replica: Replica,
  ) {
    this.hash = mix(hashText(replica.incarnation), replica.generation);
  }

  /** Starts a round of clocks. Updates `news`. */
  beginRound(): void {
    if (this.counter === this.sentCounter) this.news = Math.max(0, this.news - 1);
    else this.news = NEWS_ROUNDS;
    this.sentCounter = this.counter;
  }
}

const NO_REPLICA = { name: '', incarnation: '', generation: 0 } as Replica;

export class Origins {
  readonly list: Origin[] = [];
  readonly self: Origin;
  private readonly byId = new Map<string, Origin>();
  /** A cache by object identity. */
  private byReplica = new WeakMap<Replica, Origin>();
  /** Placeholder for forgotten origins. */
  private readonly forgotten = new Origin(-1, NO_REPLICA);
  private readonly free: number[] = [];
  /** Origins whose counter has changed since the last message of the stream. */
  private pending: Origin[] = [];
  private logged = 0;
  /** The highest plausible counter. Set in each step. */
  counterMax = Number.MAX_SAFE_INTEGER;
  /** The highest counter that peers reported for this node and that it has not used (W7). */
  private overstated = 0;

  constructor(
    self: Replica,
    /** Maximum number of logged dots of all origins together. */
    private readonly logMax: number,
  ) {
    this.self = this.of(self);
  }

  of(replica: Replica): Origin {
    let origin = this.byReplica.get(replica);
    if (origin === undefined) this.byReplica.set(replica, (origin = this.find(replica)));
    return origin;
  }

  /** Number of known replicas. */
  get size(): number {
    return this.byId.size;
  }

  isKnown(replica: Replica): boolean {
    return this.byReplica.has(replica) || this.byId.has(replicaId(replica));
  }

  /** Nothing may refer to the indexes of these origins any more, because they are reused. */
  forget(origins: readonly Origin[]): void {
    for (const { index, replica } of origins) {
      this.byId.delete(replicaId(replica));
      this.list[index] = this.forgotten;
      this.free.push(index);
    }
    this.byReplica = new WeakMap();
  }

  at(index: number): Origin {
    return this.list[index] as Origin;
  }

  has(origin: number, counter: number): boolean {
    return counter <= this.at(origin).counter;
  }

  /** Adds the next dot of an origin, which changed this key. */
  append(origin: Origin, key: string): void {
    origin.counter++;
    origin.log.append(key);
    this.note(origin);
    if (++this.logged > this.logMax) this.trim();
  }

  /** Adds dots with unknown keys. */
  raise(origin: Origin, counter: number): void {
    if (counter <= origin.counter) return;
    origin.counter = counter;
    this.logged -= origin.log.length;
    origin.log.restart(counter + 1);
    this.note(origin);
  }

  reset(origin: Origin): void {
    origin.counter = 0;
    origin.synced = 0;
    this.logged -= origin.log.length;
    origin.log.restart(1);
  }

  /** Origins with dots that the disk lacks. */
  unsynced(): Origin[] {
    return this.list.filter(({ counter, synced }) => synced < counter);
  }

  /** A copy of the clock. */
  vector(): VersionVector {
    return this.list.map(({ counter }) => counter);
  }

  covers(vector: VersionVector): boolean {
    for (let origin = 0; origin < vector.length; origin++) {
      if ((vector[origin] ?? 0) > this.at(origin).counter) return false;
    }
    return true;
  }

  coveredBy(vector: VersionVector | undefined): boolean {
    return this.list.every(({ counter, index }) => counter <= (vector?.[index] ?? 0));
  }

  /** Origins whose counter has changed since the last call. */
  takePending(): readonly Origin[] {
    const taken = this.pending;
    for (const origin of taken) origin.isPending = false;
    this.pending = [];
    return taken;
  }

  /** This node's origin indexes for the replicas of a message. */
  numbers(replicas: readonly Replica[]): number[] {
    return replicas.map((replica) => this.of(replica).index);
  }

  /** Reads a clock into a vector. */
  readInto(vector: number[], clock: Clock, numbers: readonly number[]): void {
    while (vector.length < this.list.length) vector.push(0);
    for (const { origin, counter } of clock) {
      const index = numbers[origin];
      if (index === undefined) continue;
      const credible = this.credible(index, counter);
      if (credible > (vector[index] as number)) vector[index] = credible;
    }
  }

  /** Limits a received counter to plausible values. For this node: to the number of dots that it has written (W7). */
  credible(index: number, counter: number): number {
    if (counter > this.counterMax) return 0;
    if (index !== this.self.index || counter <= this.self.counter) return counter;
    this.overstated = Math.max(this.overstated, counter);
    return this.self.counter;
  }

  /** Whether a peer knows dots that this node has not written. */
  get isOverstated(): boolean {
    return this.overstated > this.self.counter;
  }

  /** Skips the forged counters. Peers would otherwise ignore the next dots as old ones (W7). */
  skipForgedCounters(): void {
    this.raise(this.self, this.overstated);
  }

  /** Applies the changes in a message to a vector. */
  readChanges(from: VersionVector, clock: Clock, numbers: readonly number[]): VersionVector {
    const vector = [...from];
    while (vector.length < this.list.length) vector.push(0);
    for (const { origin, counter } of clock) {
      const index = numbers[origin];
      if (index !== undefined) vector[index] = this.credible(index, counter);
    }
    return vector;
  }

  /** Orders origins. The order is the same on all nodes. */
  compare(one: number, other: number): number {
    return one === other ? 0 : compareReplicas(this.at(one).replica, this.at(other).replica);
  }

  private find(replica: Replica): Origin {
    const id = replicaId(replica);
    let origin = this.byId.get(id);
    if (origin === undefined) {
      origin = new Origin(this.free.pop() ?? this.list.length, replica);
      this.list[origin.index] = origin;
      this.byId.set(id, origin);
    }
    return origin;
  }

  private note(origin: Origin): void {
    if (origin.isPending) return;
    origin.isPending = true;
    this.pending.push(origin);
  }

  /** Drops a large part of the longest logs, so this is rarely necessary. */
  private trim(): void {
    const goal = this.logMax - (this.logMax >> 3);
    while (this.logged > goal) {
      const longest = this.list.reduce((one, other) => (other.log.length > one.log.length ? other : one));
      const before = longest.log.length;
      longest.log.drop(Math.min(this.logged - goal, Math.max(1, before >> 1)));
      this.logged -= before - longest.log.length;
    }
  }
}
