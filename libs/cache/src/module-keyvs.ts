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
  serialize?: { readonly name: string } | undefined;
  deserialize?: { readonly name: string } | undefined;
  serialization?: object | false;
}

/** Turns off the default serializer of each Keyv in a `CacheModule` that has this adapter. What the application has chosen stays. */
export function stopSerializing(adapter: object, store: ClusterStore): void {
  for (const { providers } of store.providers.get(ModulesContainer, { strict: false }).values()) {
    const manager = providers.get('CACHE_MANAGER')?.instance;
    const stores = isRecord(manager) ? manager['stores'] : undefined;
    if (!Array.isArray(stores)) continue;
    for (const keyv of stores as SerializingKeyv[]) {
      // Keyv 6 puts an adapter of its own around ours.
      const isOurs = keyv.store === adapter || (isRecord(keyv.store) && keyv.store['store'] === adapter);
      if (!isOurs || keyv.compression || keyv.encryption) continue;
      if (keyv.serialization && keyv.serialization.constructor.name === 'KeyvJsonSerializer')
        keyv.serialization = false;
      if (keyv.serialize?.name === 'defaultSerialize' && keyv.deserialize?.name === 'defaultDeserialize')
        keyv.serialize = keyv.deserialize = undefined;
    }
  }
}
