/**
 * Keys derived from the cluster's secret (W1, W4). Each cluster and purpose has its own key, so one leaked or
 * exhausted key opens nothing else. The secret itself never leaves the process.
 */
import { createHash, hkdfSync, scryptSync } from 'node:crypto';

/** Cost of one guess: 16 MiB, and about 40 ms on one core. */
const SCRYPT = { N: 2 ** 14, r: 8, p: 1 } as const;
const KEY = /^[0-9a-f]{64}$/;

export type KeyPurpose = 'link' | 'gossip' | 'registry';

/** Whether a secret is a random key, as `openssl rand -hex 32` prints it. */
export function isKey(secret: string): boolean {
  return KEY.test(secret);
}

/**
 * Stretches a secret to 64 hexadecimal digits by scrypt (RFC 7914). An attacker can try secrets offline on a
 * recorded handshake or datagram; scrypt makes each try slow. A secret that already has this form is taken
 * for a random key and returned as is.
 */
export function stretch(secret: string, cluster: string): string {
  if (isKey(secret)) return secret;
  return scryptSync(secret, `nest-cluster ${cluster}`, 32, SCRYPT).toString('hex');
}

/** 32 bytes by HKDF-SHA256 (RFC 5869). Each cluster and purpose gets its own key. */
export function deriveKey(secret: string, cluster: string, purpose: KeyPurpose): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, 'nest-cluster', JSON.stringify([purpose, cluster]), 32));
}

/** Public id of a key, 16 hexadecimal digits. Lets a peer report an unknown key as such (W3). */
export function keyId(key: Uint8Array): string {
  return createHash('sha256').update('nest-cluster key id').update(key).digest('hex').slice(0, 16);
}
