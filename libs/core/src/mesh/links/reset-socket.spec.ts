import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { resetSocket } from './reset-socket.js';

it.each([
  ['an open socket with a reset', false, 'ECONNRESET'],
  ['a socket that is shutting down without an error', true, undefined],
])('closes %s', async (_title, isEnding, code) => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const near = connect((server.address() as AddressInfo).port, '127.0.0.1');
  const [[far]] = (await Promise.all([once(server, 'connection'), once(near, 'connect')])) as [
    [Socket],
    unknown,
  ];
  const farError = once(far.resume(), 'close').then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error.code,
  );
  if (isEnding) near.end();
  process.nextTick(resetSocket, near);
  expect(await once(near, 'close')).toEqual([false]);
  expect(await farError).toBe(code);
  server.close();
});
