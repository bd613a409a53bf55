import { once } from 'node:events';
import { Server } from 'node:net';
import { NODE_RUNTIME } from '../../support/runtime.js';
import { NewConnections } from './new-connections.js';

function watch(server: Server) {
  const connections = new NewConnections({ ...NODE_RUNTIME, mono: Date.now });
  connections.watchServer(server);
  return connections;
}

/** The primary hands out the connections, so the handle in a worker has no file descriptor. */
const serverOfWorker = (settings = {}) => Object.assign(new Server(), { _handle: {} }, settings);

describe('in a worker', () => {
  beforeEach(() => void jest.useFakeTimers());
  afterEach(() => void jest.useRealTimers());

  it('turns connections away for a second, and then restores the limit of the application', async () => {
    const server = serverOfWorker({ maxConnections: 7 });
    const connections = watch(server);
    await connections.turnAway(Infinity);
    await connections.turnAway(Infinity);
    jest.advanceTimersByTime(999);
    expect(server.maxConnections).toBe(0);
    jest.advanceTimersByTime(1);
    expect(server.maxConnections).toBe(7);
  });

  it.each([
    [Infinity, 150],
    [40, 40],
  ])('with a timeout of %d ms, waits %d ms for the request of a new connection', async (timeoutMs, ms) => {
    const server = serverOfWorker();
    const connections = watch(server);
    server.emit('connection');
    jest.advanceTimersByTime(100);
    const done = jest.fn();
    void connections.turnAway(timeoutMs).then(done);
    await jest.advanceTimersByTimeAsync(ms - 1);
    expect(done).not.toHaveBeenCalled();
    await jest.advanceTimersByTimeAsync(2);
    expect(done).toHaveBeenCalled();
  });

  it('leaves a server alone that drops connections beyond its limit', async () => {
    const server = serverOfWorker({ dropMaxConnection: true });
    await watch(server).turnAway(Infinity);
    expect(server.maxConnections).toBeUndefined();
  });
});

it('leaves a server alone that has a socket of its own', async () => {
  const server = new Server().listen(0, '127.0.0.1');
  await once(server, 'listening');
  await watch(server).turnAway(Infinity);
  server.close();
  expect(server.maxConnections).toBeUndefined();
});
