/**
 * Encrypts texts that a node stores in a system of others, with AES-256-GCM. Without a secret they are stored as
 * they are.
 */
import { createCipheriv, createDecipheriv, randomBytes } from 'node:crypto';
import { deriveKey, keyId, type KeyPurpose } from '../support/secret.js';

const CIPHER = 'aes-256-gcm';
const NONCE_BYTES = 12;
const TAG_BYTES = 16;
const NO_KEY = 'none';

/** The text, or why it cannot be opened. */
export type OpenedText =
  { readonly text: string } | { readonly reason: 'unknownKey' | 'forged'; readonly detail: string };

/** Encrypts with the first secret, decrypts with any (W3). */
export class TextSeal {
  private readonly keys: ReadonlyMap<string, Buffer>;

  constructor(cluster: string, secrets: readonly string[], purpose: KeyPurpose) {
    const keys = secrets.map((secret) => deriveKey(secret, cluster, purpose));
    this.keys = new Map(keys.map((key) => [keyId(key), key]));
  }

  /** `<id of the key>:<text>`; the text in base64 if it is encrypted. */
  seal(text: string): string {
    const [first] = this.keys;
    if (first === undefined) return `${NO_KEY}:${text}`;
    const [id, key] = first;
    const nonce = randomBytes(NONCE_BYTES);
    const cipher = createCipheriv(CIPHER, key, nonce);
    const sealed = Buffer.concat([nonce, cipher.update(text, 'utf8'), cipher.final(), cipher.getAuthTag()]);
    return `${id}:${sealed.toString('base64')}`;
  }

  /** Never throws. */
  open(sealed: string): OpenedText {
    const colon = sealed.indexOf(':');
    const [id, body] = [sealed.slice(0, colon), sealed.slice(colon + 1)];
    if (id === NO_KEY && this.keys.size === 0) return { text: body };
    const key = this.keys.get(id);
    if (key === undefined) return { reason: 'unknownKey', detail: 'its writer has another secret, or none' };
    const bytes = Buffer.from(body, 'base64');
    const tagAt = bytes.length - TAG_BYTES;
    if (tagAt < NONCE_BYTES) return { reason: 'forged', detail: 'too short' };
    try {
      const decipher = createDecipheriv(CIPHER, key, bytes.subarray(0, NONCE_BYTES), {
        authTagLength: TAG_BYTES,
      }).setAuthTag(bytes.subarray(tagAt));
      const text = Buffer.concat([decipher.update(bytes.subarray(NONCE_BYTES, tagAt)), decipher.final()]);
      return { text: text.toString('utf8') };
    } catch {
      return { reason: 'forged', detail: 'authentication failed' };
    }
  }
}
