/** Entries that are only right at the time of their write. A restore would bring back an outdated price, or undo a logout (R8). */
import { Inject, Injectable } from '@nestjs/common';
import { RATE_PREFIX, WEB_SESSION_PREFIX } from '@nest-cluster/protocol';
import { EphemeralEntries, type EphemeralSpace } from '../../channels/ephemeral/ephemeral-entries.js';
import type { EntryItem } from './export-file.js';

/** The locks of `@nestjs/locks`. An import would take them from their owners, so no option includes them. */
const LOCKS = 'nestjs-lock:';
/** No application has keys of its own under these. */
const RESERVED = ['nest-cluster:cache:', RATE_PREFIX, WEB_SESSION_PREFIX];
export const CACHE_PREFIX = 'cache:';
/** How a value of `CacheModule` begins. */
export const PACKED_START = '{"nest-cluster":1,"packed":';
/** The throttler's keys have a SHA-256 of the client. */
const COUNT_KEY = /^throttler:[\w-]{43}(?::|$)/u;

@Injectable()
export class TransientKeys {
  private readonly own = new Set<string>();
  /** The number of nodes that claim each prefix. A script that makes a backup has no adapters of its own. */
  private readonly claims = new Map<string, number>();
  private readonly space: EphemeralSpace;

  constructor(@Inject(EphemeralEntries) entries: EphemeralEntries) {
    const count = (prefix: string, change: number): void => {
      const nodes = (this.claims.get(prefix) ?? 0) + change;
      if (nodes > 0) this.claims.set(prefix, nodes);
      else this.claims.delete(prefix);
    };
    this.space = entries.space('transient', {
      written: ({ key }) => count(key, 1),
      deleted: ({ key }) => count(key, -1),
    });
  }

  addPrefix(prefix: string): void {
    if (this.own.has(prefix)) return;
    this.space.write(prefix, null);
    this.own.add(prefix);
  }

  coversKey(key: string): boolean {
    for (const prefixes of [RESERVED, this.own, this.claims.keys()])
      for (const prefix of prefixes) if (key.startsWith(prefix)) return true;
    return false;
  }

  omitsEntry(entry: EntryItem, includeTransient: boolean): boolean {
    return (
      entry.key.startsWith(LOCKS) ||
      (!includeTransient && (this.coversKey(entry.key) || isOfAdapter(entry) || isWebSession(entry)))
    );
  }
}

/** The form of such an entry tells that an adapter has written it, also while no node with that adapter runs. */
function isOfAdapter({ key, value }: EntryItem): boolean {
  return (
    COUNT_KEY.test(key) ||
    (key.startsWith(CACHE_PREFIX) && typeof value === 'string' && value.startsWith(PACKED_START))
  );
}

/** Applications have copied the class for `express-session` from the manual of version 0.1. Others keep lasting data under its prefix. */
function isWebSession({ key, value, expiresAt }: EntryItem): boolean {
  return (
    key.startsWith('session:') &&
    expiresAt !== undefined &&
    typeof value === 'string' &&
    value.includes('"cookie":{')
  );
}
