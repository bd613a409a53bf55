// Links between nodes: codecs, limits and authentication.
export { encodeBody, setInstanceCheck } from './codecs/body.js';
export {
  TOPIC_BYTES_MAX,
  ROUTE_KEY_BYTES_MAX,
  type BusMessage,
  type BusMessageOf,
  type Failure,
  type FailureCode,
  type RequestRoute,
} from './codecs/bus-format.js';
export { hasBusMessage, readBusFrame } from './codecs/bus-reader.js';
export { BusFrameWriter } from './codecs/bus-writer.js';
export { CHANNELS, channelOf, LINK_FRAMES, type ChannelName } from './codecs/channels.js';
export { decodeMessage, encodeMessage } from './codecs/codec.js';
export * from './limits.js';
export { createTcpTransport, type TcpTransportOptions } from './links/tcp-transport.js';
export type { StoreBounds } from './codecs/store-format.js';
export { checkKey } from './codecs/store-key.js';
export { decodeStoreMessage } from './codecs/store-reader.js';
export { encodeStoreMessage } from './codecs/store-writer.js';
export { decodeStoreRows, encodeStoreRows } from './codecs/store-rows.js';
export { StoreValue } from './codecs/store-value.js';
export { isValue } from './codecs/value-check.js';
export { encodeValue, joinParts, type EncodedParts } from './codecs/value-encoder.js';
export { VALUE_BYTES_CAP } from './codecs/value-format.js';
export {
  decodeEphemeral,
  encodeEphemeral,
  EPHEMERAL_KEY_BYTES_MAX,
  EPHEMERAL_VALUE_BYTES_MAX,
} from './codecs/ephemeral-codec.js';
export { REGISTER_KEY_BYTES_MAX } from './codecs/register-format.js';
export { decodeRegisters } from './codecs/register-reader.js';
export { encodeRegisters } from './codecs/register-writer.js';
export { linkVersion, VERSIONS } from './versions.js';
export { containerBytes, usableBytes } from './memory.js';
export { RenewalCodec } from './codecs/renewal-codec.js';
