/** Before 3.5, the client never closes a connection to a server that has not greeted it. Each attempt would leave a socket open. */
import { once } from 'node:events';
import { connect, isIPv6, Socket } from 'node:net';
import type { NatsConnection } from '@nats-io/transport-node';
import { codeOf, isRecord, orAborted } from '@nest-cluster/core/engine';

const DEFAULT_PORT = 4_222;

/** The first of these servers that sends its greeting. Closes all its connections. */
export async function firstToGreet(servers: readonly string[], signal: AbortSignal): Promise<string> {
  const sockets: Socket[] = [];
  const greetings = servers.map(async (server) => {
    const address = server.replace(/^[a-z]+:\/\//, '');
    const { hostname, port } = new URL(`nats://${isIPv6(address) ? `[${address}]` : address}`);
    const socket = connect(Number(port) || DEFAULT_PORT, hostname.replace(/^\[|\]$/g, ''));
    sockets.push(socket);
    socket.on('error', () => undefined).on('end', () => socket.destroy(new Error('connection closed')));
    await once(socket, 'data');
    return server;
  });
  try {
    return await orAborted(Promise.any(greetings), signal);
  } catch (error) {
    const cause: unknown = error instanceof AggregateError ? error.errors[0] : error;
    throw codeOf(cause) === 'ECONNREFUSED' ? new Error('connection refused') : cause;
  } finally {
    for (const socket of sockets) socket.destroy();
  }
}

/** Closes the socket of the client's last attempt to reconnect, if that waits for a greeting. */
export function endAttempt(connection: NatsConnection): void {
  const protocol: unknown = Reflect.get(connection, 'protocol');
  const transport = isRecord(protocol) ? protocol['transport'] : undefined;
  const { socket, connected } = isRecord(transport) ? transport : {};
  if (connected === false && socket instanceof Socket) socket.destroy();
}
