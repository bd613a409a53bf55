/**
 * Finds a moment at which the server of a worker of `node:cluster` can close without a loss. As in a reload of PM2, the
 * primary sends it connections until it closes, and Node then resets each one whose first request it has not read yet.
 */
import type { EventEmitter } from 'node:events';
import type { Socket } from 'node:net';
import type { Runtime } from '../../ports/runtime.js';

/** Longest wait for first requests, in milliseconds. A connection that is silent for longer was opened in advance. */
const FIRST_REQUEST_MS = 250;

export class NewConnections {
  private readonly acceptedAt = new Map<Socket, number>();

  constructor(
    server: EventEmitter,
    private readonly runtime: Pick<Runtime, 'mono' | 'soon'>,
  ) {
    const track = (socket: Socket): void => {
      this.acceptedAt.set(socket, runtime.mono());
      socket.once('close', () => this.acceptedAt.delete(socket));
    };
    // With TLS, the first socket reads the handshake, and the second one the request.
    server.on('connection', track).on('secureConnection', track);
  }

  /** It looks after each turn of the event loop, because a busy server has such a moment only now and then. */
  async waitUntilRead(): Promise<void> {
    const deadline = this.runtime.mono() + FIRST_REQUEST_MS;
    while (this.hasUnread() && this.runtime.mono() < deadline)
      await new Promise<void>((resolve) => this.runtime.soon(resolve));
  }

  private hasUnread(): boolean {
    const since = this.runtime.mono() - FIRST_REQUEST_MS;
    return [...this.acceptedAt].some(([socket, at]) => at > since && socket.bytesRead === 0);
  }
}
