/**
 * `CacheModule` gives its own cache a Keyv that does not serialize, but wraps each other store in one that turns values into JSON. Dates
 * and classes would be lost before they reach the adapter, and Keyv tells an adapter nothing of itself. So we find it through the module.
 */
import type { ClusterStore } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/internal';
import { ModulesContainer } from '@nestjs/core';

/** The members of Keyv 5, and `serialization` and `encryption` of Keyv 6. */
interface SerializingKeyv {
  readonly store?: unknown;
  readonly compression?: unknown;
  readonly encryption?: unknown;
  serialize?: unknown;
  deserialize?: TextParser | undefined;
  serialization?: { readonly parse: TextParser } | false;
}

export type TextParser = (text: string) => unknown;

/**
 * Turns off the default serializer of each Keyv in a `CacheModule` that has this adapter. What the application has chosen stays. Returns
 * the parser of that serializer, which the adapter needs for what a plain Keyv has stored.
 */
export function stopSerializing(adapter: object, store: ClusterStore): TextParser | undefined {
  let parse: TextParser | undefined;
  for (const { providers } of store.internals.providers.get(ModulesContainer, { strict: false }).values()) {
    const manager = providers.get('CACHE_MANAGER')?.instance;
    const stores = isRecord(manager) ? manager['stores'] : undefined;
    if (!Array.isArray(stores)) continue;
    for (const keyv of stores as SerializingKeyv[]) {
      // Keyv 6 puts an adapter of its own around ours.
      const isOurs = keyv.store === adapter || (isRecord(keyv.store) && keyv.store['store'] === adapter);
      if (!isOurs || keyv.compression || keyv.encryption) continue;
      const defaults = makeDefaultKeyv(keyv);
      const { serialization, serialize, deserialize } = keyv;
      if (serialization && serialization.constructor === defaults.serialization?.constructor) {
        parse = (text) => serialization.parse(text);
        keyv.serialization = false;
      }
      if (serialize && serialize === defaults.serialize && deserialize === defaults.deserialize) {
        parse = deserialize;
        keyv.serialize = keyv.deserialize = undefined;
      }
    }
  }
  return parse;
}

/** The names of the default serializers would not survive a minifier. A subclass is skipped, because it may choose its own. */
function makeDefaultKeyv(keyv: object): SerializingKeyv {
  let prototype = Reflect.getPrototypeOf(keyv);
  for (let link = prototype; link !== null && 'get' in link; link = Reflect.getPrototypeOf(link))
    prototype = link;
  return Reflect.construct(prototype?.constructor ?? Object, []) as SerializingKeyv;
}
