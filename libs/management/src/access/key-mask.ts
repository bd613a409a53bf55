/**
 * Hides the names of keys that can be secrets. Applications cache by session token, and a session that 0.1 has stored has its id
 * in its key. The read-only token and the log must learn neither.
 */
import { hash } from 'node:crypto';
import { Inject, Injectable } from '@nestjs/common';
import { ClusterStore } from '@nest-cluster/core';

/** A node also holds the entries of adapters that only other nodes have. */
const DEFAULT_PREFIXES: readonly string[] = ['session:', 'cache:'];

@Injectable()
export class KeyMask {
  constructor(@Inject(ClusterStore) private readonly store: ClusterStore) {}

  maskKey(key: string): string {
    return hashName(key, this.listPrefixes());
  }

  /** A search must only see the masked keys, because its number of matches would give a name away letter by letter. */
  *maskKeys(keys: Iterable<string>): Iterable<string> {
    const prefixes = this.listPrefixes();
    for (const key of keys) yield hashName(key, prefixes);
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
    return [...DEFAULT_PREFIXES, ...(this.store.budget?.cachePrefixes ?? [])];
  }
}

/** Replaces the name by a short hash, so that different keys stay different. The pattern of a whole prefix has no name. */
function hashName(key: string, prefixes: readonly string[]): string {
  const prefix = prefixes.find((each) => key.startsWith(each));
  if (prefix === undefined || key === `${prefix}*`) return key;
  return `${prefix}#${hash('sha256', key).slice(0, 16)}`;
}
