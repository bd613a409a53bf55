/** A server that closes takes a connection for idle if its first request is still unread, and would reset it (N2). */
import type { EventEmitter } from 'node:events';
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { TransientSet } from '@nest-cluster/protocol';
import type { Runtime } from '../../ports/runtime.js';

/** Time for the first request of a connection, in milliseconds. Browsers also open connections that they never use. */
const FIRST_REQUEST_MS = 250;

export function spareNewConnections(
  server: EventEmitter & Partial<Pick<Server, 'closeIdleConnections'>>,
  runtime: Runtime,
): void {
  const closeIdle = server.closeIdleConnections?.bind(server);
  if (closeIdle === undefined) return;
  const sockets = new TransientSet<Socket>();
  server.on('setSecureContext' in server ? 'secureConnection' : 'connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  server.closeIdleConnections = (): void => {
    if ([...sockets].some(({ bytesRead }) => bytesRead === 0))
      runtime.background(FIRST_REQUEST_MS, closeIdle);
    else closeIdle();
  };
}
