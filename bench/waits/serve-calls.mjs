// What all processes of this benchmark share: how they make calls, and the calls that are the same for each system.
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import { callLoad, serve } from '../load.mjs';

/** More than a burst has calls, so that no two of them meet. */
const KEYS = 128;
export const HOUR_MS = 3_600_000;
export const EXPIRY_MS = 100;
export const PARTS = 10;
export const BULK = Array.from({ length: 100 }, (_, at) => `bulk-${at}`);
export const FEW = BULK.slice(0, 10);

/**
 * A call is `run(key, value)`, or an object with it. `before(keys, value)` prepares a round, and is not measured. With `usesUp`, each call of
 * a round has a key of its own.
 */
export function serveCalls(calls, acts, hello) {
  const plan = ({ call, count, bytes }) => {
    const { run = calls[call], before, usesUp } = calls[call];
    const keys = Array.from({ length: usesUp ? count : KEYS }, (_, at) => `${call}-${bytes}-${at}`);
    const text = Buffer.alloc(bytes, 'v');
    let serial = Date.now();
    return { run, before, keys, makeValue: () => (text.write(`${serial++}`), text.latin1Slice()) };
  };
  serve({
    ...acts,
    async prepare(load) {
      const { before, keys, makeValue } = plan(load);
      await before?.(keys, makeValue());
    },
    call(load) {
      const { run, keys, makeValue } = plan(load);
      return callLoad((at) => run(keys[at % keys.length], makeValue()), load);
    },
  });
  process.once('disconnect', () => process.exit(0));
  process.send(hello);
}

/** A `before` that makes this call for each key. */
export const forEach = (call) => (keys, value) => Promise.all(keys.map((key) => call(key, value)));

/** `afterWrite` resolves when a write is as safe as ours. */
export function sessionCalls(store, afterWrite = async () => undefined) {
  const [get, set, destroy] = ['get', 'set', 'destroy'].map(
    (name) =>
      (...args) =>
        new Promise((resolve, reject) =>
          store[name](...args, (error, result) => (error ? reject(error) : resolve(result))),
        ),
  );
  const save = async (sessionID, value) => {
    const stored = await get(sessionID);
    const session = stored
      ? store.createSession({ sessionID }, stored).touch()
      : { cookie: { originalMaxAge: HOUR_MS } };
    await set(sessionID, Object.assign(session, { value }));
    await afterWrite();
  };
  // An id that has ended stays so for a while.
  let round = 0;
  return {
    getSession: { before: forEach(save), run: (id) => get(id) },
    saveSession: { before: forEach(save), run: save },
    destroySession: {
      usesUp: true,
      before: (ids, value) => (round++, forEach((id) => save(`${id}-${round}`, value))(ids)),
      run: (id) => destroy(`${id}-${round}`).then(afterWrite),
    },
  };
}

/** The plain way to call another process. Returns the calls, the act that names the ports of the others, and this port. */
export async function httpCalls() {
  const server = createServer(async (asked, answer) => {
    const body = JSON.stringify(JSON.parse(Buffer.concat(await asked.toArray())));
    for (let part = 1; asked.url === '/parts' && part < PARTS; part++) answer.write(`${body}\n`);
    answer.end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  server.keepAliveTimeout = HOUR_MS;
  const agent = new Agent({ keepAlive: true });
  let ports;
  const post = async (port, value, path = '/') => {
    const sent = request({ host: '127.0.0.1', port, path, method: 'POST', agent }).end(JSON.stringify(value));
    const [answer] = await once(sent, 'response');
    return String(Buffer.concat(await answer.toArray()))
      .split('\n')
      .map((line) => JSON.parse(line));
  };
  const callOne = (_, value) => post(ports[1], value);
  return {
    port: server.address().port,
    meet: (others) => void (ports = others.map(({ port }) => port)),
    calls: {
      request: callOne,
      forward: callOne,
      ask: (_, value) => Promise.all(ports.map((port) => post(port, value))),
      stream: (_, value) => post(ports[1], value, '/parts'),
    },
  };
}
