import { EventEmitter } from 'node:events';
import { NODE_RUNTIME } from '../../ports/runtime.js';
import { NewConnections } from './new-connections.js';

/** Each turn of the event loop takes one millisecond. */
function listen() {
  const server = new EventEmitter();
  const clock = { now: 0, onTurn: (): unknown => undefined };
  const connections = new NewConnections(server, {
    mono: () => clock.now,
    soon: (act) =>
      NODE_RUNTIME.soon(() => {
        clock.now++;
        clock.onTurn();
        act();
      }),
  });
  const accept = (event = 'connection') => {
    const socket = Object.assign(new EventEmitter(), { bytesRead: 0 });
    server.emit(event, socket);
    return socket;
  };
  return { clock, accept, wait: () => connections.waitUntilRead().then(() => clock.now) };
}

it.each(['connection', 'secureConnection'])('waits for the first request of a %s', async (event) => {
  const { clock, accept, wait } = listen();
  const socket = accept(event);
  clock.onTurn = () => clock.now === 3 && socket.bytesRead++;
  expect(await wait()).toBe(3);
});

it('waits neither for a closed connection, nor for one that was opened in advance', async () => {
  const { clock, accept, wait } = listen();
  accept();
  clock.now = 1_000;
  accept().emit('close');
  expect(await wait()).toBe(1_000);
});

it('gives up if silent connections keep coming', async () => {
  const { clock, accept, wait } = listen();
  accept();
  clock.onTurn = accept;
  expect(await wait()).toBe(250);
});
