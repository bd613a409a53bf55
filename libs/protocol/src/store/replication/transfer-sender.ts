/**
 * The sending end of a transfer (S7, S8). It finds missing writes in the logs if they reach back far enough, and otherwise in the
 * buckets whose digests differ. Writes continue during a transfer. Each bucket is read at once and sent with the current clock.
 */
import type { Core } from '../core.js';
import type { BucketPart, Clock, KeyState, WireSibling } from '../message-parts.js';
import type { MessageOf, StoreMessage } from '../message.js';
import { textOf, type Entry, type Sibling } from '../state/entry.js';
import { ALL_BUCKETS } from '../state/key-map.js';
import { ReplicaList } from '../state/replica-list.js';
import type { VersionVector } from '../state/version-vector.js';
import type { Peer } from './peers.js';
import type { Stream } from './stream.js';

/** Maximum number of unacknowledged parts. */
const WINDOW = 4;

interface Recent {
  readonly kind: 'recent';
  /** All states are read at once, with the clock of that moment. */
  readonly states: readonly (readonly [string, Entry | undefined])[];
  readonly changes: VersionVector;
  readonly theirs: VersionVector;
  at: number;
}

interface Buckets {
  readonly kind: 'buckets';
  /** Undefined until the receiver has compared digests. */
  buckets: readonly number[] | undefined;
  readonly theirs: VersionVector;
  /** The receiver has an empty store and gets all keys. */
  readonly isBlank: boolean;
  at: number;
  /** The clock in the previous message. */
  sent: VersionVector;
  /** The rest of a bucket that is larger than a part. */
  rest: { readonly bucket: number; readonly entries: readonly (readonly [string, Entry])[] } | undefined;
}

interface Transfer {
  readonly session: number;
  readonly source: Recent | Buckets;
  /** Number of the next part. */
  seq: number;
  /** Number of acknowledged parts. */
  taken: number;
  isDone: boolean;
}

const maySend = ({ source, seq, taken }: Transfer): boolean =>
  seq - taken < WINDOW && (source.kind === 'recent' || source.buckets !== undefined);

export class TransferSender {
  private readonly transfers = new Map<Peer, Transfer>();
  /** Session number of the last request of each peer. */
  private readonly served = new WeakMap<Peer, number>();
  /** Requests that arrived in the middle of a change. */
  private readonly deferred = new Map<Peer, MessageOf<'pull'>>();

  constructor(
    private readonly core: Core,
    private readonly stream: Stream,
  ) {}

  get nextDeadline(): number {
    if (this.core.isMidway) return Infinity;
    if (this.deferred.size > 0) return this.core.now.mono;
    for (const transfer of this.transfers.values()) if (maySend(transfer)) return this.core.now.mono;
    return Infinity;
  }

  begin(peer: Peer, pull: MessageOf<'pull'>): void {
    // The peer does not know yet that the dots were renamed here.
    if (peer.state === 'greeting' && !this.core.isInEpoch(peer)) return;
    if (this.core.isMidway) return void this.deferred.set(peer, pull);
    this.deferred.delete(peer);
    const { session, replicas, clock, isBlank } = pull;
    // A repeated request must not restart the transfer. Its parts would come from different states of the store.
    if (session <= (this.served.get(peer) ?? 0)) return;
    this.served.set(peer, session);
    this.stream.sendDeltas();
    const { origins, knowledge, entries } = this.core.state;
    const theirs: number[] = [];
    origins.readInto(theirs, clock, origins.numbers(replicas));
    const recent = isBlank ? undefined : this.recentKeys(theirs);
    const vector = origins.vector();
    if (recent !== undefined) {
      const states = [...recent].map((key) => [key, entries.table.get(key)] as const);
      this.open(peer, session, { kind: 'recent', states, changes: vector, theirs, at: 0 });
      return this.send(peer);
    }
    const buckets = isBlank ? ALL_BUCKETS : undefined;
    const sent = isBlank ? [] : vector;
    this.open(peer, session, { kind: 'buckets', buckets, theirs, isBlank, at: 0, sent, rest: undefined });
    if (isBlank) return this.send(peer);
    const names = new ReplicaList(origins);
    const changes = names.changes(vector, theirs);
    this.core.effects.send(peer.node.incarnation, {
      type: 'digests',
      session,
      replicas: names.replicas,
      clock: changes,
      ahead: knowledge.digest,
      digests: entries.digests.all(),
    });
  }

  /** Starts to send the buckets that the receiver requested. */
  choose(peer: Peer, { session, buckets }: MessageOf<'buckets'>): void {
    const transfer = this.transfers.get(peer);
    if (transfer?.session !== session || transfer.source.kind !== 'buckets') return;
    transfer.source.buckets ??= buckets;
    this.send(peer);
  }

  next(peer: Peer, session: number, seq: number): void {
    const transfer = this.transfers.get(peer);
    if (transfer?.session !== session || seq < transfer.taken || seq >= transfer.seq) return;
    transfer.taken = seq + 1;
  }

  /** Sends one part of each transfer per tick. A whole window at once would block the node (S7). */
  work(): void {
    for (const peer of this.transfers.keys()) this.send(peer);
    for (const [peer, pull] of this.deferred) this.begin(peer, pull);
  }

  end(peer: Peer): void {
    this.deferred.delete(peer);
    this.transfers.delete(peer);
  }

  /** The clocks of the receivers in their requests. */
  asked(): VersionVector[] {
    return [...this.transfers.values()].map(({ source }) => source.theirs);
  }

  private open(peer: Peer, session: number, source: Recent | Buckets): void {
    this.transfers.set(peer, { session, source, seq: 0, taken: 0, isDone: false });
  }

  private send(peer: Peer): void {
    const transfer = this.transfers.get(peer);
    if (transfer === undefined || !maySend(transfer) || this.core.isMidway) return;
    const { source } = transfer;
    this.stream.sendDeltas();
    const message = source.kind === 'recent' ? this.recent(transfer, source) : this.chunk(transfer, source);
    this.core.effects.send(peer.node.incarnation, message);
    transfer.seq++;
    if (transfer.isDone) this.transfers.delete(peer);
  }

  /** Keys that changed since the given clock. Undefined if the logs are too short, or if there are too many keys. */
  private recentKeys(theirs: VersionVector): ReadonlySet<string> | undefined {
    const { origins, knowledge } = this.core.state;
    if (knowledge.isPartial) return undefined;
    let lacking = 0;
    for (const { index, counter, log } of origins.list) {
      const from = (theirs[index] ?? 0) + 1;
      if (from > counter) continue;
      lacking += counter - from + 1;
      if (from < log.from || lacking > this.core.options.recentMax) return undefined;
    }
    const keys = new Set<string>();
    for (const { index, counter, log } of origins.list) {
      for (let at = (theirs[index] ?? 0) + 1; at <= counter; at++) {
        const key = log.get(at);
        if (key !== undefined) keys.add(key);
      }
    }
    return keys;
  }

  private recent(transfer: Transfer, source: Recent): StoreMessage {
    const names = new ReplicaList(this.core.state.origins);
    const limit = new PartLimit(this.core.options, transfer.seq, false);
    const states: KeyState[] = [];
    for (; source.at < source.states.length && limit.hasRoom; source.at++) {
      const [key, entry] = source.states[source.at] as Recent['states'][number];
      states.push(limit.count(stateOf(key, entry, names)));
    }
    transfer.isDone = source.at >= source.states.length;
    const clock = transfer.isDone ? names.changes(source.changes, source.theirs) : null;
    const { session, seq } = transfer;
    return { type: 'recent', session, seq, replicas: names.replicas, states, clock };
  }

  private chunk(transfer: Transfer, source: Buckets): StoreMessage {
    const { origins } = this.core.state;
    const names = new ReplicaList(origins);
    const limit = new PartLimit(this.core.options, transfer.seq, source.isBlank);
    const parts: BucketPart[] = [];
    const buckets = source.buckets ?? [];
    let clock: Clock = [];
    if (source.rest !== undefined) {
      const { bucket, entries } = source.rest;
      source.rest = undefined;
      parts.push(this.cut(source, bucket, entries, names, limit));
    } else {
      const vector = origins.vector();
      clock = names.difference(vector, source.sent);
      source.sent = vector;
      for (; source.at < buckets.length && limit.hasRoom && source.rest === undefined; source.at++) {
        const bucket = buckets[source.at] as number;
        if (source.isBlank && !limit.fits(this.core.state.entries.table.bucketSize(bucket))) break;
        parts.push(this.readBucket(source, bucket, names, limit));
      }
    }
    transfer.isDone = source.at >= buckets.length && source.rest === undefined;
    const { session, seq, isDone } = transfer;
    return { type: 'chunk', session, seq, replicas: names.replicas, clock, parts, isLast: isDone };
  }

  private readBucket(source: Buckets, bucket: number, names: ReplicaList, limit: PartLimit): BucketPart {
    const { entries, knowledge } = this.core.state;
    limit.look(entries.table.bucketSize(bucket));
    const beyond = knowledge.beyond(bucket);
    const all = entries.table.bucket(bucket);
    if (source.isBlank) {
      const part = this.cut(source, bucket, all, names, limit);
      return { ...part, beyond: beyond && names.pairs(beyond) };
    }
    const dots: number[] = [];
    const lacking = all.filter(([, entry]) => {
      let isLacking = false;
      for (const { origin, counter } of entry.siblings ?? [entry]) {
        dots.push(names.number(origin), counter);
        isLacking ||= counter > (source.theirs[origin] ?? 0);
      }
      return isLacking;
    });
    const part = this.cut(source, bucket, lacking, names, limit);
    return { ...part, dots, beyond: beyond && names.pairs(beyond) };
  }

  /** Reads a bucket at once. If it is larger than a part, a snapshot of the rest follows in further parts. */
  private cut(
    source: Buckets,
    bucket: number,
    entries: readonly (readonly [string, Entry])[],
    names: ReplicaList,
    limit: PartLimit,
  ): BucketPart {
    const states: KeyState[] = [];
    let at = 0;
    for (; at < entries.length && (limit.hasRoom || states.length === 0); at++) {
      const [key, entry] = entries[at] as readonly [string, Entry];
      states.push(limit.count(stateOf(key, entry, names)));
    }
    const isLast = at === entries.length;
    if (!isLast) source.rest = { bucket, entries: entries.slice(at) };
    return { bucket, states, dots: null, beyond: undefined, isLast };
  }
}

const LOOKS_PER_PART = 4_096;
/**
 * Keys in the parts for an empty store. Their number doubles from `FIRST_KEYS` to `COLD_KEYS`, and then grows by `MORE_KEYS`. A
 * process that has just started needs several times as long for each key, until V8 has compiled the code.
 */
const FIRST_KEYS = 32;
const COLD_KEYS = 256;
const MORE_KEYS = 8;

/** Limits the size of a part. Large parts would block the sender and the receiver (S7). */
class PartLimit {
  private bytes = 0;
  private keys = 0;
  private looks = 0;
  private readonly bytesMax: number;
  private readonly keysMax: number;

  /** `seq`: number of the part. */
  constructor(
    { batchBytesMax, batchEntriesMax }: { readonly batchBytesMax: number; readonly batchEntriesMax: number },
    seq: number,
    isBlank: boolean,
  ) {
    this.bytesMax = batchBytesMax;
    this.keysMax = isBlank
      ? Math.min(batchEntriesMax, FIRST_KEYS * 2 ** seq, COLD_KEYS + MORE_KEYS * seq)
      : batchEntriesMax;
  }

  get hasRoom(): boolean {
    return this.bytes < this.bytesMax && this.keys < this.keysMax && this.looks < LOOKS_PER_PART;
  }

  /** Whether a bucket with this number of keys fits. Its rest would otherwise need a message of its own. */
  fits(keys: number): boolean {
    return this.keys === 0 || this.keys + keys <= this.keysMax;
  }

  /** Also limits the number of inspected keys, because they take time as well. */
  look(keys: number): void {
    this.looks += keys;
  }

  count(state: KeyState): KeyState {
    this.keys++;
    this.bytes += state.key.length;
    for (const { value } of state.siblings) this.bytes += textOf(value).length;
    return state;
  }
}

function stateOf(key: string, entry: Entry | undefined, names: ReplicaList): KeyState {
  if (entry === undefined) return { key, siblings: [] };
  if (entry.siblings === undefined) return { key, siblings: [wireOf(entry, names)] };
  return { key, siblings: entry.siblings.map((sibling) => wireOf(sibling, names)) };
}

function wireOf({ origin, counter, value, time, expiresAt }: Sibling, names: ReplicaList): WireSibling {
  return { origin: names.number(origin), counter, value, time, expiresAt };
}
