/**
 * Encodes and decodes protocol messages. Encoding throws on values that this node must not send. Decoding
 * never throws: it returns undefined for anything but exactly one valid message (W5).
 */
import type { Message } from '@nest-cluster/protocol';
import { ByteReader } from '../../codecs/byte-reader.js';
import { ByteWriter } from '../../codecs/byte-writer.js';
import { readMessage, writeMessage } from './message-codec.js';

const writer = new ByteWriter();

export function encodeMessage(message: Message, protocol?: number): Uint8Array {
  writeMessage(writer.start(protocol), message);
  return writer.finish();
}

/** Undefined when the bytes are not a message. */
export function decodeMessage(bytes: Uint8Array, protocol?: number): Message | undefined {
  const reader = new ByteReader(bytes, protocol);
  const message = readMessage(reader);
  return reader.isComplete ? message : undefined;
}
