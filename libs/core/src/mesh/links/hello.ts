/**
 * Frames of the handshake (W6). The dialler speaks first, so a caller that only connects learns nothing.
 *
 * A hello starts with a magic number and the range of protocol versions. Later versions may append fields, so
 * unknown bytes at the end of a hello are ignored. All other frames must match exactly.
 */
import type { NodeInfo } from '@nest-cluster/protocol';
import { ByteReader } from '../../codecs/byte-reader.js';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { CLUSTER_BYTES_MAX, FEATURE_BYTES_MAX, FEATURES_MAX, REASON_BYTES_MAX } from '../../codecs/limits.js';
import { readNode, writeNode } from '../../codecs/node-codec.js';
import { printable } from '../../support/printable.js';
import type { Versions } from '../../codecs/versions.js';

export interface Hello {
  readonly type: 'hello';
  readonly versions: Versions;
  readonly cluster: string;
  /** Settings that all nodes must share, as `setting:value`. */
  readonly features: readonly string[];
  readonly node: NodeInfo;
}

/** Why a peer is rejected, as sent to it. */
export type RejectionReason = (typeof REJECTIONS)[number];

export type HandshakeFrame =
  | Hello
  /** A hello of an incompatible version. Only its version range can be read. */
  | { readonly type: 'foreignHello'; readonly versions: Versions }
  /**
   * Offers this connection. `link` is the number of the sender's current link with the receiver; 0 for none.
   */
  | { readonly type: 'ready'; readonly link: number }
  /** This connection becomes the link, under this number. */
  | { readonly type: 'keep'; readonly link: number }
  /** The connection is redundant: there is a working link. */
  | { readonly type: 'drop' }
  | { readonly type: 'rejected'; readonly reason: RejectionReason; readonly detail: string };

const REJECTIONS = [
  'handshakeInvalid',
  'otherCluster',
  'otherVersion',
  'tooManyLinks',
  'self',
  'otherSettings',
] as const;
/** No version is agreed yet, so a node in a hello always has the fields of this one. */
const HANDSHAKE_PROTOCOL = 5;
const MAGIC = '6e636c31';
const MAGIC_BYTES = 4;
const VERSION_MAX = 0xffff;
const LINK_MAX = 0xffff_ffff;

const HELLO = 1;
const READY = 2;
const KEEP = 3;
const DROP = 4;
const REJECTION = 5;

const writer = new ByteWriter();

/** The highest common version; undefined when the ranges do not overlap. */
export function commonVersion(ours: Versions, theirs: Versions): number | undefined {
  const version = Math.min(ours.max, theirs.max);
  return version >= Math.max(ours.min, theirs.min) ? version : undefined;
}

export function encodeHandshake(frame: Exclude<HandshakeFrame, { type: 'foreignHello' }>): Uint8Array {
  writer.start(HANDSHAKE_PROTOCOL);
  switch (frame.type) {
    case 'hello':
      writer.byte(HELLO);
      writeHello(frame);
      break;
    case 'ready':
    case 'keep':
      writer.byte(frame.type === 'ready' ? READY : KEEP);
      writer.uint(frame.link);
      break;
    case 'drop':
      writer.byte(DROP);
      break;
    case 'rejected':
      writer.byte(REJECTION);
      writer.byte(REJECTIONS.indexOf(frame.reason));
      writer.text(printable(frame.detail, REASON_BYTES_MAX), REASON_BYTES_MAX);
      break;
  }
  return writer.finish();
}

/** Undefined for anything but one valid frame. Never throws. */
export function decodeHandshake(bytes: Uint8Array, ours: Versions): HandshakeFrame | undefined {
  const reader = new ByteReader(bytes, HANDSHAKE_PROTOCOL);
  switch (reader.byte()) {
    case HELLO:
      return readHello(reader, ours);
    case READY:
      return whole(reader, { type: 'ready', link: reader.uint(LINK_MAX) });
    case KEEP:
      return whole(reader, { type: 'keep', link: reader.uint(LINK_MAX) });
    case DROP:
      return whole(reader, { type: 'drop' });
    case REJECTION: {
      const reason = REJECTIONS[reader.byte()];
      const detail = reader.text(REASON_BYTES_MAX);
      return reason && whole(reader, { type: 'rejected', reason, detail });
    }
    default:
      return undefined;
  }
}

function whole(reader: ByteReader, frame: HandshakeFrame): HandshakeFrame | undefined {
  return reader.isComplete ? frame : undefined;
}

function writeHello(hello: Hello): void {
  writer.hex(MAGIC, MAGIC_BYTES);
  writer.uint(hello.versions.min);
  writer.uint(hello.versions.max);
  writer.text(hello.cluster, CLUSTER_BYTES_MAX);
  writer.uint(hello.features.length);
  for (const feature of hello.features) writer.text(feature, FEATURE_BYTES_MAX);
  writeNode(writer, hello.node);
}

function readHello(reader: ByteReader, ours: Versions): HandshakeFrame | undefined {
  const magic = reader.hex(MAGIC_BYTES);
  const versions = { min: reader.uint(VERSION_MAX), max: reader.uint(VERSION_MAX) };
  if (magic !== MAGIC || reader.isFailed || versions.min > versions.max) return undefined;
  if (commonVersion(ours, versions) === undefined) return { type: 'foreignHello', versions };

  const cluster = reader.text(CLUSTER_BYTES_MAX);
  const features: string[] = [];
  for (let left = reader.count(FEATURES_MAX, 2); left > 0; left--)
    features.push(reader.text(FEATURE_BYTES_MAX));
  const node = readNode(reader);
  return reader.isFailed ? undefined : { type: 'hello', versions, cluster, features, node };
}
