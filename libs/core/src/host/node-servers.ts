/** Reads what Node's servers do not show. */
import type { ServerResponse } from 'node:http';
import type { Server } from 'node:net';

/** A server with a socket of its own, as on Windows, would close a connection beyond its limit. */
export function returnsToPrimary(server: Server): boolean {
  const handle: unknown = Reflect.get(server, '_handle');
  return (
    typeof handle === 'object' &&
    handle !== null &&
    !('fd' in handle) &&
    Reflect.get(server, 'dropMaxConnection') !== true
  );
}

/** With HTTP/1, `getHeaders()` may lack the headers that were passed to `writeHead()`. */
export function headOf(response: ServerResponse): string {
  const sent: unknown = Reflect.get(response, '_header');
  if (typeof sent === 'string') return sent;
  return Object.entries(response.getHeaders())
    .map(([name, value]) => `${name}: ${String(value)}`)
    .join('\n');
}
