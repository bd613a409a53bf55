// Names of earlier releases. They keep working; docs/upgrading.md lists what to use instead.
import type { Message } from '@nest-cluster/protocol';

export type {
  /** @deprecated Use `Implementation`. */
  Implementation as Cast,
  /** @deprecated Use `FullImplementation`. */
  FullImplementation as FullCast,
  /** @deprecated Use `StoreImplementation`. */
  StoreImplementation as StoreCast,
} from './simulator/index.js';
export {
  /** @deprecated Use `ObjectEvent`. */
  type ObjectEvent as StoreEvent,
} from './kubernetes/index.js';

/** @deprecated The simulator uses the codecs of core. */
export interface Codec {
  /** The bytes of a message. */
  encode(message: Message): Uint8Array;
  /** Undefined for invalid bytes. */
  decode(bytes: Uint8Array): Message | undefined;
}
