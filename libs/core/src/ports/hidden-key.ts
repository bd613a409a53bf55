/** Errors of the store name their key. The key of a cached value or of a session is a secret, so its owner takes it out. */
import { isObject } from './unknown-value.js';

const CAUSES_MAX = 8;

/** Rejects like the call, but the error and its causes say `name` in place of the key. */
export function hideKey<Result>(call: Promise<Result>, key: string, name: string): Promise<Result> {
  return call.catch((error: unknown) => {
    const spellings = [JSON.stringify(key), key].map((text) => text.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'));
    // A short key is also a part of other words.
    const mention = new RegExp(`(?<!\\w)(?:${spellings.join('|')})(?!\\w)`, 'g');
    let link = error;
    for (let depth = 0; isObject(link) && depth < CAUSES_MAX; depth++) {
      for (const field of ['stack', 'message']) {
        const text: unknown = Reflect.get(link, field);
        if (typeof text === 'string' && key !== '') Reflect.set(link, field, text.replace(mention, name));
      }
      link = Reflect.get(link, 'cause');
    }
    throw error;
  });
}
