/**
 * Codec for messages about ephemeral entries: the type in the channel's first byte, then the fields in a
 * fixed order. Decoded messages always match their type, whatever bytes the peer sent (W5).
 */
import type {
  EphemeralMessage,
  EphemeralValue,
  Incarnation,
  KeyChange,
  KeyEntry,
  Want,
} from '@nest-cluster/protocol';
import { ClusterError } from '@nest-cluster/protocol';
import { ByteReader } from './byte-reader.js';
import { ByteWriter } from './byte-writer.js';
import { CHANNELS } from './channels.js';
import { readIncarnation, writeIncarnation } from './node-codec.js';
import { StoreValue } from './store-value.js';
import { isValue } from './value-check.js';
import { INCARNATION_BYTES } from './limits.js';

/** Limits of ephemeral keys and values, in bytes. */
export const EPHEMERAL_KEY_BYTES_MAX = 1_024;
export const EPHEMERAL_VALUE_BYTES_MAX = 4 * 1024;

export const TYPES: readonly EphemeralMessage['type'][] = ['ask', 'changes', 'snapshot', 'ack', 'unreached'];
/** Far above any real version, and far below the largest safe integer. */
const VERSION_MAX = 2 ** 52;
const NODES_MAX = 4_096;
const ITEMS_MAX = 65_536;
const ITEM_BYTES_MIN = 3;

export function encodeEphemeral(message: EphemeralMessage, protocol?: number): Uint8Array {
  writer.start(protocol).message(message);
  return writer.finish();
}

/** Undefined for anything but exactly one message within the bounds. */
export function decodeEphemeral(bytes: Uint8Array, protocol?: number): EphemeralMessage | undefined {
  const reader = new ByteReader(bytes, protocol);
  const message = new Reader(reader).message();
  return reader.isComplete ? message : undefined;
}

class Writer extends ByteWriter {
  message(message: EphemeralMessage): void {
    this.byte(CHANNELS.ephemeral + TYPES.indexOf(message.type));
    if (message.type === 'ask') {
      this.uint(message.wants.length);
      for (const { origin, version } of message.wants) {
        writeIncarnation(this, origin);
        this.uint(version);
      }
      return;
    }
    if (message.type === 'ack') return this.uint(message.version);
    if (message.type === 'unreached') return this.nodes(message.nodes);
    writeIncarnation(this, message.origin);
    this.nodes(message.relays);
    if (message.type === 'changes') {
      this.uint(message.after);
      return this.items(message.changes);
    }
    this.uint(message.version);
    this.uint(message.total);
    this.items(message.entries);
  }

  private nodes(nodes: readonly Incarnation[]): void {
    this.uint(nodes.length);
    for (const node of nodes) writeIncarnation(this, node);
  }

  private items(items: readonly KeyChange[]): void {
    this.uint(items.length);
    for (const { key, value } of items) {
      this.utf8(key, EPHEMERAL_KEY_BYTES_MAX);
      const text = textOf(value);
      this.uint(text.length);
      this.latin1(text);
    }
  }
}

class Reader {
  constructor(private readonly bytes: ByteReader) {}

  message(): EphemeralMessage | undefined {
    const type = TYPES[this.bytes.byte() - CHANNELS.ephemeral];
    switch (type) {
      case 'ask':
        return { type, wants: this.bytes.list(NODES_MAX, INCARNATION_BYTES + 1, () => this.want()) };
      case 'changes':
        return {
          type,
          ...this.about(),
          after: this.bytes.uint(VERSION_MAX),
          changes: this.bytes.list(ITEMS_MAX, ITEM_BYTES_MIN - 1, () => this.change()),
        };
      case 'snapshot':
        return {
          type,
          ...this.about(),
          version: this.bytes.uint(VERSION_MAX),
          total: this.bytes.uint(),
          entries: this.bytes.list(ITEMS_MAX, ITEM_BYTES_MIN, () => this.entry()),
        };
      case 'ack':
        return { type, version: this.bytes.uint(VERSION_MAX) };
      case 'unreached':
        return { type, nodes: this.nodes() };
      case undefined:
        this.bytes.fail();
        return undefined;
    }
  }

  private want(): Want {
    return { origin: readIncarnation(this.bytes), version: this.bytes.uint(VERSION_MAX) };
  }

  private about(): { origin: Incarnation; relays: Incarnation[] } {
    return { origin: readIncarnation(this.bytes), relays: this.nodes() };
  }

  private nodes(): Incarnation[] {
    return this.bytes.list(NODES_MAX, INCARNATION_BYTES, () => readIncarnation(this.bytes));
  }

  /** An encoded value is never empty, so an empty text stands for no value. */
  private change(): KeyChange {
    const key = this.bytes.utf8(EPHEMERAL_KEY_BYTES_MAX);
    const text = this.bytes.latin1(this.bytes.uint(EPHEMERAL_VALUE_BYTES_MAX));
    if (text !== '' && !isValue(text)) this.bytes.fail();
    return { key, value: text === '' ? undefined : new StoreValue(text) };
  }

  private entry(): KeyEntry {
    const { key, value } = this.change();
    if (value === undefined) this.bytes.fail();
    return { key, value: value ?? NOTHING };
  }
}

function textOf(value: EphemeralValue | undefined): string {
  if (value === undefined) return '';
  if (value instanceof StoreValue) return value.text;
  throw new ClusterError('CLUSTER_INVARIANT_BROKEN', 'cannot be sent: the value is not a StoreValue');
}

/** Returned by a failed reader. */
const NOTHING = StoreValue.of(null, EPHEMERAL_VALUE_BYTES_MAX);
const writer = new Writer();
