/** Errors that Redis returns. They begin with a code, such as `NOPERM`. */
import { bareError, isRecord, messageOf } from '@nest-cluster/core/engine';

const REMEDIES: readonly (readonly [RegExp, string])[] = [
  [/^OOM /, 'raise maxmemory, or delete entries'],
  [
    /^NOPERM |ACL failure|user executing the script/,
    'grant the user the permissions in docs/deploy/engines.md',
  ],
  [/^WRONGPASS |^NOAUTH /, 'check user and password'],
  [/^MOVED /, 'this server is part of Redis Cluster, so pass a client for Redis Cluster'],
  [/^READONLY /, 'connect to the primary, or pass a client for Sentinel'],
  [/^NOREPLICAS /, 'start the replicas, or lower min-replicas-to-write'],
  [/^MISCONF /, 'check the disk of the server'],
  [
    /self.signed certificate|unable to verify/,
    'name the certificate of its authority in NODE_EXTRA_CA_CERTS, or add ?sslmode=no-verify to the URL to accept any certificate',
  ],
  [/wrong version number|packet length too long/, 'this port has no TLS, so begin the URL with redis://'],
  [/^ERR unknown command/, 'this server lacks a command that is listed in docs/deploy/engines.md'],
  [/max number of clients/, 'raise maxclients'],
];

/** Each error of a client passes this function, because the client and the server quote the arguments, such as a value or the password. */
export function errorOf(error: unknown): Error {
  // If all addresses of a host refuse the connection, Node reports them in one error without a message.
  const causes = isRecord(error) ? error['errors'] : undefined;
  const cause: unknown = Array.isArray(causes) ? causes[0] : error;
  return bareError(cause, messageOf(cause).replace(/, with args beginning with.*/s, ''));
}

/** Adds the remedy. Redis 6 puts the place in the script before the code. */
export function explained(cause: unknown): unknown {
  const text = messageOf(cause)
    .replace(/^ERR Error running script .*?: -(?=[A-Z]+ )/, '')
    .trim();
  const [, remedy] = REMEDIES.find(([pattern]) => pattern.test(text)) ?? [];
  if (remedy === undefined) return cause;
  // The log shows each text once, and the place differs between scripts.
  return new Error(`${text.replace(/\.? script: .*|\.$/, '')}: ${remedy}`, { cause });
}

/** Before the first connection. If only one side speaks TLS, the other stays silent or hangs up. */
export function explainedAtFirst(cause: unknown): unknown {
  const text = messageOf(cause);
  if (!/ECONNRESET|ECONNABORTED|EPIPE|closed|disconnected|did not accept|no answer|did not answer/.test(text))
    return explained(cause);
  return new Error(`${text}: check the address, and whether the server needs rediss:// (TLS) or redis://`, {
    cause,
  });
}

/** After an error of the server, the connection stays usable, unless another one may lead to a server that works. */
export function isLost(error: unknown): boolean {
  const text = messageOf(error);
  return !/^[A-Z]+ /.test(text) || /^(?:READONLY|MASTERDOWN|CLUSTERDOWN|MOVED|NOREPLICAS|NOAUTH) /.test(text);
}
