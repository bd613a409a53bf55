/** The installed client closes such sockets itself, so this connection has the fields of versions 3.0 to 3.4. */
import { Socket } from 'node:net';
import type { NatsConnection } from '@nats-io/transport-node';
import { endAttempt } from './silent-servers.js';

it.each([
  ['closes a socket that waits for a greeting', false],
  ['keeps a socket that is connected', true],
])('the end of an attempt %s', (_, connected) => {
  const socket = new Socket();
  endAttempt({ protocol: { transport: { socket, connected } } } as unknown as NatsConnection);
  expect(socket.destroyed).toBe(!connected);
});
