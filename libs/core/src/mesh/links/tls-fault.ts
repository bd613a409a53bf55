/**
 * Maps errors of a failed TLS handshake to reasons. The codes differ between client and server.
 * An unknown key must be reported as such, not as "connection reset" (W3).
 */
import type { RejectReason } from '../../backend/transport.js';
import { codeOf } from '../../support/unknown-value.js';

/** One side does not speak TLS. */
const PLAIN_TEXT = /HTTP_REQUEST|HTTPS_PROXY_REQUEST|WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/;
/** The other side does not know the key, or has another key under the same id. */
const UNKNOWN_KEY =
  /ALERT_HANDSHAKE_FAILURE|ILLEGAL_PARAMETER|DECRYPT_ERROR|UNKNOWN_PSK_IDENTITY|BINDER_DOES_NOT_VERIFY/;
const CERTIFICATE = /CERT|UNKNOWN_CA|UNABLE_TO_|ISSUER|SELF_SIGNED|CRL|HOSTNAME_MISMATCH|INVALID_PURPOSE/;
/** Not a TLS error: the network failed, or the peer closed. */
const NETWORK = /^(ECONN|EPIPE|ETIMEDOUT|EHOST|ENET|EADDR|ENOTCONN)/;

/** Undefined when the network broke the connection. */
export function tlsFault(error: Error, kind: 'psk' | 'certificates'): RejectReason | undefined {
  const code = codeOf(error) ?? '';
  if (NETWORK.test(code)) return undefined;
  if (PLAIN_TEXT.test(code)) return 'plainText';
  if (kind === 'certificates') return CERTIFICATE.test(code) || /ALERT/.test(code) ? 'certificate' : 'tls';
  if (UNKNOWN_KEY.test(code)) return 'unknownKey';
  return CERTIFICATE.test(code) || code === '' ? 'certificate' : 'tls';
}
