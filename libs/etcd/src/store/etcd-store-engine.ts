/**
 * The entries of one cluster: a key for each, and one more, the marker. It is written when `follow` needs a change
 * although no entry changes.
 */
import { createHash } from 'node:crypto';
import type {
  EngineSpace,
  StoreEngineHead,
  StoreEngineChange,
  StoreEngineEntry,
  StoreEngineResult,
  StoreEngineWrite,
} from '@nest-cluster/core';
import { BACKGROUND_RUNTIME, ConcurrencyLimit, isRecord, type Cancel } from '@nest-cluster/core/engine';
import { EtcdError } from '../api/etcd-error.js';
import type { Message } from '../api/exchange.js';
import { Gateway, type EtcdAccess } from '../api/gateway.js';
import { folderOf, keysIn, toBase64 } from '../api/keys.js';
import type { EtcdSettings } from '../settings.js';
import { pagesOf } from './pages.js';
import {
  changesIn,
  decodeValue,
  encodeValue,
  revisionOf,
  storedIn,
  type StoredValue,
} from './stored-value.js';

/** Shorter than the timeout of the store, so that the error names the server. */
export const REQUEST_TIMEOUT_MS = 4_000;
/** Maximum number of writes in flight, and of reads. */
const IN_FLIGHT_MAX = 32;
/** By default, etcd accepts requests of 1.5 MiB. The rest is for the key. */
const ENTRY_BYTES_MAX = 1_500_000;
/** Time without a change after which a node writes the marker, in milliseconds. Random, so one node does it for all. */
const QUIET_MS = { min: 4_000, max: 6_000 };
/** Time without a change after which the connection is lost, in milliseconds. */
export const SILENCE_MS = 8_000;

/** One of several sets of entries of a cluster. */
interface Space {
  readonly gateway: EtcdAccess;
  /** Its folder in that of the cluster. */
  readonly path: string;
  readonly isFollowed: boolean;
  readonly inFlightMax: number;
}

export class EtcdStoreEngine implements EngineSpace {
  readonly entryBytesMax = ENTRY_BYTES_MAX;
  private readonly gateway: EtcdAccess;
  private readonly isFollowed: boolean;
  private readonly writes: ConcurrencyLimit;
  private readonly reads: ConcurrencyLimit;
  private readonly folder: string;
  private readonly deletions: string;
  private readonly marker: string;
  /** The last change that was listed or followed. */
  private last: StoredValue | undefined;
  /** The last `follow` has found that etcd lacks that change. */
  private hasLost = false;

  constructor({ connection, prefix }: EtcdSettings, cluster: string, space?: Space) {
    const { path = '', isFollowed = true, inFlightMax = IN_FLIGHT_MAX } = space ?? {};
    this.gateway = space?.gateway ?? new Gateway(connection, REQUEST_TIMEOUT_MS);
    this.isFollowed = isFollowed;
    this.writes = new ConcurrencyLimit(inFlightMax);
    this.reads = new ConcurrencyLimit(inFlightMax);
    this.folder = `${folderOf(prefix, cluster)}${path}store/`;
    this.deletions = `${folderOf(prefix, cluster)}${path}deleted/`;
    this.marker = toBase64(this.folder);
  }

  /** Lists the entries as they were when the marker was written. */
  async list(listed: (entry: StoreEngineEntry) => void, signal: AbortSignal): Promise<number> {
    const mark = await this.mark(signal);
    for await (const page of pagesOf(this.gateway, keysIn(this.folder), mark.revision, signal))
      for (const stored of page) if (stored.key !== this.marker) listed(this.entryFrom(stored));
    this.last = mark;
    return mark.revision;
  }

  /** Several keys share the trace of their deletions, so it proves only the last one. */
  async findDeleted(
    keys: readonly string[],
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const traces = await this.readTraces(known, signal);
    return keys.filter((key) => traces.get(this.deletionsOf(key)) === toBase64(key));
  }

  /** If any key has no trace, etcd has lost changes, and the others count as lost as well. */
  async findUntraced(
    keys: readonly string[],
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const traces = await this.readTraces(known, signal);
    return keys.every((key) => traces.has(this.deletionsOf(key))) ? keys : [];
  }

  /**
   * Watches from the last known change on, not from the next one: if etcd has another change with this revision, it
   * has lost some.
   */
  async follow(
    after: number,
    changed: (change: StoreEngineChange) => void,
    signal: AbortSignal,
  ): Promise<'incomplete' | void> {
    const { last } = this;
    this.hasLost = false;
    if (last?.revision !== after) return 'incomplete';
    let cancel: Cancel = () => undefined;
    try {
      // A watch would wait until etcd reaches the revision again.
      const current = await this.gateway.call('/v3/kv/range', { key: this.marker }, signal);
      if (revisionOf(current) < after) return this.noteLoss();
      const create_request = { ...keysIn(this.folder), start_revision: after, fragment: true };
      let isKnown = false;
      for await (const message of this.gateway.watch(create_request, SILENCE_MS, signal)) {
        if (message['canceled'] === true) return endOf(message);
        cancel();
        cancel = this.markLater(signal);
        const changes = changesIn(message);
        for (const change of changes) {
          if (change.revision <= after) isKnown ||= change.key === last.key && change.value === last.value;
          else if (isKnown) changed(this.changeFrom(change));
          else return this.noteLoss();
        }
        // The other changes of this revision are in the next message.
        if (message['fragment'] !== true) this.last = changes.at(-1) ?? this.last;
      }
      throw new EtcdError('etcd has ended the watch', 0);
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      cancel();
    }
  }

  async read(key: string, signal: AbortSignal): Promise<StoreEngineEntry | undefined> {
    const range = () => this.gateway.call('/v3/kv/range', { key: this.nameOf(key) }, signal);
    const [stored] = storedIn(await this.reads.run(range, signal));
    return stored && this.entryFrom(stored);
  }

  /** Writes the marker, because the last revision of etcd may belong to a key that `follow` never delivers. */
  async head(signal: AbortSignal): Promise<StoreEngineHead> {
    return { revision: (await this.mark(signal)).revision };
  }

  write(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    return this.writes.run(() => this.execute(write, signal), signal);
  }

  /** A deletion also writes the marker, because there may be no entry, and a deletion has no value to compare. */
  private async execute(write: StoreEngineWrite, signal: AbortSignal): Promise<StoreEngineResult> {
    const { key, bytes, expected, known = Number.MAX_SAFE_INTEGER - 1 } = write;
    const name = this.nameOf(key);
    const mod_revision = expected === 'absent' ? 0 : expected;
    const isCreation = expected === 'absent' && bytes !== null;
    const body = {
      compare: [
        { key: name, target: 'MOD', result: 'EQUAL', mod_revision },
        ...(isCreation
          ? [{ key: this.deletionsOf(key), target: 'MOD', result: 'LESS', mod_revision: known + 1 }]
          : []),
      ],
      success:
        bytes === null
          ? [
              { request_delete_range: { key: name } },
              { request_put: this.newMark() },
              { request_put: { key: this.deletionsOf(key), value: toBase64(key) } },
            ]
          : [{ request_put: { key: name, value: encodeValue(bytes) } }],
      failure: [{ request_range: { key: name, keys_only: true } }],
    };
    const response = await this.gateway.callOnce('/v3/kv/txn', body, signal);
    if (response['succeeded'] === true) return { type: 'written', revision: revisionOf(response) };
    const revision = rangeIn(response)[0]?.revision;
    const wasDeleted = isCreation && revision === undefined;
    return { type: 'conflict', revision, ...(wasDeleted && { latest: revisionOf(response) }) };
  }

  isRefusal(error: unknown): boolean {
    return error instanceof EtcdError && error.isRefusal && !error.isOverQuota;
  }

  /** The traces of later deletions, with the key that each one names. Those that 0.2 has stored name none. */
  private async readTraces(
    known: StoreEngineHead,
    signal: AbortSignal,
  ): Promise<ReadonlyMap<string, string | undefined>> {
    if (this.hasLost) return new Map();
    const traces = storedIn(await this.gateway.call('/v3/kv/range', keysIn(this.deletions), signal));
    const later = traces.filter(({ revision }) => revision > known.revision);
    return new Map(later.map(({ key, value }) => [key, value]));
  }

  private noteLoss(): 'incomplete' {
    this.hasLost = true;
    return 'incomplete';
  }

  private async mark(signal: AbortSignal): Promise<StoredValue> {
    const mark = this.newMark();
    const response = this.isFollowed
      ? await this.gateway.call('/v3/kv/put', mark, signal)
      : await this.gateway.call('/v3/kv/range', { key: mark.key }, signal);
    return { ...mark, revision: revisionOf(response) };
  }

  /** If this fails as well, the watch ends. */
  private markLater(signal: AbortSignal): Cancel {
    const quietMs = QUIET_MS.min + BACKGROUND_RUNTIME.random() * (QUIET_MS.max - QUIET_MS.min);
    return BACKGROUND_RUNTIME.after(quietMs, () => void this.mark(signal).catch(() => undefined));
  }

  private newMark(): { readonly key: string; readonly value: string } {
    return { key: this.marker, value: encodeValue(new Uint8Array()) };
  }

  /** etcd does not tell when a missing key was deleted. So each deletion also writes one of these keys. */
  private deletionsOf(key: string): string {
    const [byte = 0] = createHash('sha256').update(key).digest();
    return toBase64(`${this.deletions}${byte}`);
  }

  private nameOf(key: string): string {
    return toBase64(this.folder + key);
  }

  private entryFrom({ key, value = '', revision }: StoredValue): StoreEngineEntry {
    return { key: this.keyFrom(key), bytes: decodeValue(value), revision };
  }

  /** The marker is reported as the deletion of an empty key, so that the store knows its revision. */
  private changeFrom({ key, value, revision }: StoredValue): StoreEngineChange {
    const isEntry = value !== undefined && key !== this.marker;
    return { key: this.keyFrom(key), bytes: isEntry ? decodeValue(value) : null, revision };
  }

  private keyFrom(name: string): string {
    return Buffer.from(name, 'base64').toString('utf8', Buffer.byteLength(this.folder));
  }
}

/** The changes since a compacted revision are gone. */
function endOf({ compact_revision, cancel_reason }: Message): 'incomplete' {
  if (Number(compact_revision) > 0) return 'incomplete';
  throw new EtcdError(`etcd has refused the watch: ${String(cancel_reason)}`, 0);
}

/** The keys that a transaction has read. */
function rangeIn({ responses }: Message): readonly StoredValue[] {
  const first: unknown = Array.isArray(responses) ? responses[0] : undefined;
  const range = isRecord(first) ? first['response_range'] : undefined;
  return isRecord(range) ? storedIn(range) : [];
}
