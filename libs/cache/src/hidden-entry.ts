/** The key of a cached value is often a token. Errors of the store mask it only under the default prefix, so the cache takes it out. */
import { isRecord } from '@nest-cluster/core/internal';

const CAUSES_MAX = 8;

/** Rejects like the call, but the error and its causes do not name the key. */
export function hideEntry<Result>(call: Promise<Result>, key: string): Promise<Result> {
  return call.catch((error: unknown) => {
    const spellings = [JSON.stringify(key), key].map((text) => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
    // A short key is also a part of other words.
    const mention = new RegExp(`(?<!\\w)(?:${spellings.join('|')})(?!\\w)`, 'g');
    let link = error;
    for (let depth = 0; isRecord(link) && depth < CAUSES_MAX; depth++) {
      for (const field of ['stack', 'message']) {
        const text: unknown = Reflect.get(link, field);
        if (typeof text === 'string' && key !== '')
          Reflect.set(link, field, text.replace(mention, 'the entry'));
      }
      link = Reflect.get(link, 'cause');
    }
    throw error;
  });
}
