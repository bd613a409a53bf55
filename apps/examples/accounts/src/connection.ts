import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { createInterface } from 'node:readline';

/** Stands for the client library of a messenger. It logs in with its first line, and the provider confirms each further one. */
export class Connection {
  /** Resolves after `close()`, and rejects if the connection ends in any other way. */
  readonly closed: Promise<void>;
  private readonly socket: Socket;
  private readonly unconfirmed: (() => void)[] = [];
  private isClosing = false;

  constructor(account: string) {
    this.socket = connect({
      host: '127.0.0.1',
      port: Number(process.env['PROVIDER_PORT'] ?? 4000),
      noDelay: true,
    });
    this.socket.write(`${JSON.stringify(account)}\n`);
    createInterface(this.socket)
      .on('line', () => this.unconfirmed.shift()?.())
      .on('error', () => undefined); // `closed` has the error
    this.closed = once(this.socket, 'close').then(() => {
      if (!this.isClosing) throw new Error(`the provider has ended the connection of ${account}`);
    });
  }

  async send(text: string): Promise<void> {
    const confirmed = new Promise<boolean>((resolve) => this.unconfirmed.push(() => resolve(true)));
    this.socket.write(`${JSON.stringify(text)}\n`);
    if (!(await Promise.race([confirmed, this.closed]))) throw new Error('the message was not confirmed');
  }

  close(): void {
    this.isClosing = true;
    this.socket.end();
  }
}
