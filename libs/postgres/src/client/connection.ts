/** A connection that belongs to this package, whichever client has opened it. */

export interface Connection {
  /** Resolves after the login, with the process id that the server has announced. A pooler invents it. */
  connect(): Promise<unknown>;
  /** A statement with a name keeps its plan, if the client can do that. It must return only texts. */
  query(sql: string, values: readonly string[], name?: string): PromiseLike<unknown>;
  /** Closes the socket without waiting for the server. */
  destroy(): void;
}

export interface ConnectionListener {
  /** May be called several times. */
  lost(error: unknown): void;
  notified(payload: string, channel: string): void;
}

/** `attempt` grows after a failure, and selects one of several hosts. */
export type OpenConnection = (listener: ConnectionListener, attempt: number) => Connection;
