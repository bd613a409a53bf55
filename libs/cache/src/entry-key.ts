import { hash } from 'node:crypto';

const KEY_BYTES_MAX = 512;
const START_BYTES = 448;

/**
 * The key in the cluster's store. A URL or a token may be too long for it, and then keeps its start, by which `clear()` and applications
 * select entries. No URL has a space, so no request can name the entry of another one.
 */
export function entryKeyOf(prefix: string, key: string): string {
  const whole = prefix + key;
  if (Buffer.byteLength(whole) <= KEY_BYTES_MAX) return whole;
  const { read } = new TextEncoder().encodeInto(whole, new Uint8Array(START_BYTES));
  return `${whole.slice(0, Math.max(read, prefix.length))} sha256=${hash('sha256', whole, 'base64url')}`;
}
