/** Errors of the clients, whose classes differ. */
import { codeOf, messageOf } from '@nest-cluster/core/engine';

/** False if the server refused the statement or the login. */
export function isConnectionError(error: unknown): boolean {
  const code = String(codeOf(error));
  const isFromServer = /^(?=.*\d)[0-9A-Z]{5}$/.test(code);
  // The server starts, stops, or ended the connection.
  return !isFromServer || code.startsWith('57P') || code.startsWith('08');
}

/**
 * Gives all connection errors the same code, so that an outage is logged once. Node's error has no message if all
 * addresses of a host refuse the connection.
 */
export async function explained<Answer>(answer: PromiseLike<Answer>): Promise<Answer> {
  try {
    return await answer;
  } catch (cause) {
    if (!isConnectionError(cause)) throw cause;
    throw Object.assign(new Error(messageOf(cause) || codeOf(cause), { cause }), { code: 'CONNECTION' });
  }
}

export class StandbyError extends Error {
  /** The log shows each code once. */
  readonly code = 'STANDBY';

  constructor() {
    super('this server is a read-only standby: connect to the primary');
  }
}
