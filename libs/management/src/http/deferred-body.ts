/**
 * Hides the body of a management call from all parsers until the call is authorized. Its headers are removed
 * from the request, so the framework and the application see a request without a body. `BodyReader` reads it
 * later if needed. A connection whose body does not arrive in time is closed.
 */
import type { IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';

/** Maximum time from the headers to the end of the body, in milliseconds. */
const ARRIVAL_MS = 10_000;
/**
 * Maximum size of a rejected body that Node reads and discards, in bytes, so the client receives the
 * response. Larger ones close the connection.
 */
const DROPPED_BYTES_MAX = 8 * 1024 * 1024;

/** Description of the body in the headers. */
export interface BodyHead {
  /** Undefined if the length is not announced. */
  readonly bytes: number | undefined;
  readonly type: string | undefined;
  readonly encoding: string | undefined;
}

const heads = new WeakMap<IncomingMessage, BodyHead>();
const timers = new WeakMap<IncomingMessage, NodeJS.Timeout>();
/** Functions that stop waiting for a body, by connection. */
const arriving = new WeakMap<Socket, () => void>();

export function deferBody(request: IncomingMessage): void {
  const { headers } = request;
  const head = headIn(headers);
  heads.set(request, head);
  for (const name of ['content-length', 'transfer-encoding', 'content-type', 'content-encoding'])
    delete headers[name];
  if (head.bytes !== 0) limitArrival(request);
}

/** Starts the time for the body again, because a large one makes progress. */
export function prolongArrival(request: IncomingMessage): void {
  if (!request.complete) timers.get(request)?.refresh();
}

export function bodyHeadOf(request: IncomingMessage): BodyHead {
  return heads.get(request) ?? headIn(request.headers);
}

/**
 * True if the rest of the body is too large to wait for, or has no announced length. The connection is closed
 * after the response.
 */
export function mustClose(request: IncomingMessage): boolean {
  const { bytes = Infinity } = bodyHeadOf(request);
  return !request.complete && bytes > DROPPED_BYTES_MAX;
}

function headIn(headers: IncomingMessage['headers']): BodyHead {
  const isChunked = headers['transfer-encoding'] !== undefined;
  return {
    bytes: isChunked ? undefined : Number(headers['content-length'] ?? 0),
    type: headers['content-type'],
    encoding: headers['content-encoding'],
  };
}

/** A connection transfers one body at a time, so the next request proves that the last body is complete. */
function limitArrival(request: IncomingMessage): void {
  const { socket } = request;
  arriving.get(socket)?.();
  const timer = setTimeout(() => {
    if (!request.complete) socket.destroy();
  }, ARRIVAL_MS);
  timers.set(request, timer.unref());
  const stop = () => {
    clearTimeout(timer);
    socket.off('close', stop);
    if (arriving.get(socket) === stop) arriving.delete(socket);
  };
  arriving.set(socket, stop);
  socket.once('close', stop);
  request.once('close', () => {
    if (request.complete) stop();
  });
}
