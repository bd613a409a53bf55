import type { Socket } from 'node:net';

/** Node cannot reset a socket that is shutting down. It would keep that socket open, and spin for ever when the process ends. */
export function resetSocket(socket: Socket): void {
  if (socket.writable) socket.resetAndDestroy();
  else socket.destroy();
}
