/** Errors of the clients, whose classes differ. */
import { answerWithin, bareError, codeOf, isRecord, messageOf } from '@nest-cluster/core/engine';

/** Maximum time for a connection, and for a statement, in milliseconds. */
export const TIMEOUT_MS = 5_000;
export const READ_ONLY = '25006';

const UNTRUSTED =
  'name the certificate of its authority with sslrootcert in the URL, or in NODE_EXTRA_CA_CERTS; sslmode=no-verify accepts any certificate';
const REMEDIES: Readonly<Record<string, string>> = {
  [READ_ONLY]: 'connect to the primary; managed servers also refuse writes when their disk is full',
  '28P01': 'check user and password; for a password that changes, pass a client whose password is a function',
  '28000': 'check the user, and add ?sslmode=verify-full to the URL if the server requires TLS',
  '3D000': 'create the database, or correct its name in the URL',
  '40001': 'set default_transaction_isolation to read committed for this role',
  '53100': 'free or add disk space on the server',
  '53300': 'raise max_connections or the connection limit of the role, or use a pooler',
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
};

export function inTime<Answer>(request: (signal: AbortSignal) => Promise<Answer>): Promise<Answer> {
  return answerWithin(TIMEOUT_MS, 'PostgreSQL', request);
}

/** False if the server refused the statement or the login. */
export function isConnectionError(error: unknown): boolean {
  // The server crashes, perhaps after it has stored the commit.
  if (isRecord(error) && error['severity'] === 'PANIC') return true;
  const code = String(codeOf(error));
  const isFromServer = /^(?=.*\d)[0-9A-Z]{5}$/.test(code);
  // The server starts, stops, or ended the connection.
  return !isFromServer || code.startsWith('57P') || code.startsWith('08');
}

/** For a statement that a provider may forbid, and without which the node still works. */
export function ignoreRefusal(error: unknown): undefined {
  if (isConnectionError(error)) throw error;
}

/**
 * Adds the remedy. Gives all connection errors the same code, so that an outage is logged once. Node's error has no message if all
 * addresses of a host refuse the connection.
 */
export function explained(cause: unknown): Error {
  const text = messageOf(cause) || codeOf(cause);
  const remedy = REMEDIES[codeOf(cause) ?? ''];
  const code = isConnectionError(cause) ? 'CONNECTION' : codeOf(cause);
  const message = remedy === undefined ? text : `${text}: ${remedy}`;
  // The details of the server's error quote the row and the parameters.
  return Object.assign(new Error(message, { cause: bareError(cause) }), { code });
}

export class StandbyError extends Error {
  /** The log shows each code once. */
  readonly code = 'STANDBY';

  constructor() {
    super('this server is a read-only standby: connect to the primary');
  }
}

/** A standby has answered. The address may lead to the primary by now. */
export function leaveStandby(database: { readonly reconnect?: () => void }): StandbyError {
  database.reconnect?.();
  return new StandbyError();
}
