/** Hides the names of keys that can be secrets from the read-only token and the log. It also knows the prefixes of this node's caches. */
import { Inject, Injectable } from '@nestjs/common';
import { ClusterStore } from '@nest-cluster/core';
import { maskKey, SECRET_PREFIXES } from '@nest-cluster/core/internal';

@Injectable()
export class KeyMask {
  constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

  maskKey(key: string): string {
    return maskKey(key, this.listPrefixes());
  }

  /** A search must only see the masked keys, because its number of matches would give a name away letter by letter. */
  *maskKeys(keys: Iterable<string>): Iterable<string> {
    const prefixes = this.listPrefixes();
    for (const key of keys) yield maskKey(key, prefixes);
  }

  mayMatchSecrets(search: string): boolean {
    return this.listPrefixes().some((prefix) => prefix.startsWith(search) || search.startsWith(prefix));
  }

  /** For a response that JSON can represent, with keys at any depth. */
  maskKeysIn(response: object): unknown {
    return JSON.parse(JSON.stringify(response), (_name, value: unknown) =>
      typeof value === 'string' ? this.maskKey(value) : value,
    );
  }

  private listPrefixes(): readonly string[] {
    // A mock of the store has no budget.
    return [...SECRET_PREFIXES, ...(this.store.internals?.budget.cachePrefixes ?? [])];
  }
}
