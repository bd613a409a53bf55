/** Small writes as a text for a notification, so that the other nodes need not read them. */
import type { StoreEngineChange, StoreEngineWrite } from '../../backend/store-engine.js';

/** A node reads the changes if it does not know the format. */
const FORMAT = '1';

/** ASCII characters without a space. Empty if they would be more than `lengthMax`. */
export function encodeNotice(writes: readonly StoreEngineWrite[], lengthMax: number): string {
  let text = FORMAT;
  for (const { key, bytes } of writes) {
    if (text.length + (bytes?.length ?? 0) > lengthMax) return '';
    text += `,${Buffer.from(key).toString('base64')}`;
    if (bytes !== null)
      text += `:${Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('base64')}`;
  }
  return text.length > lengthMax ? '' : text;
}

/** `revisionAt` returns the revision of a write, or undefined if it had a conflict. Undefined if the changes must be read. */
export function decodeNotice(
  text: string,
  revisionAt: (index: number, count: number) => number | undefined,
): readonly StoreEngineChange[] | undefined {
  const [format, ...writes] = text.split(',');
  if (format !== FORMAT) return undefined;
  return writes.flatMap((write, index) => {
    const revision = revisionAt(index, writes.length);
    if (revision === undefined) return [];
    const [key = '', value] = write.split(':');
    const bytes = value === undefined ? null : Buffer.from(value, 'base64');
    return { key: Buffer.from(key, 'base64').toString(), bytes, revision };
  });
}
