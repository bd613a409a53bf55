import { RpcException } from '@nestjs/microservices';
import { isRecord } from '@nest-cluster/core/internal';

/** The error of a handler. Nest's transports pass a plain object, so this has the same fields, and the same JSON. */
export class RemoteException extends RpcException {
  readonly #sent: string | object;

  constructor(sent: string | object) {
    super(sent);
    this.#sent = sent;
    Object.defineProperty(this, 'error', { enumerable: false });
    if (!isRecord(sent)) return;
    const { statusCode } = sent;
    // Nest answers HTTP with the status of a plain object, but with that of an `Error` only if it has these fields.
    if (typeof statusCode === 'number' && statusCode >= 400 && statusCode < 600)
      this.define({ status: statusCode, expose: true }, false);
    this.define(sent, true);
  }

  override getError(): string | object {
    return this.#sent;
  }

  toJSON(): string | object {
    return this.#sent;
  }

  private define(fields: Readonly<Record<string, unknown>>, enumerable: boolean): void {
    for (const [name, value] of Object.entries(fields))
      if (typeof Reflect.get(this, name) !== 'function')
        Object.defineProperty(this, name, { value, enumerable, writable: true, configurable: true });
  }
}
