// How the processes of this benchmark make their calls, and what the plain ones share.
import { once } from 'node:events';
import { Agent, createServer, request } from 'node:http';
import { callLoad, serve } from '../load.mjs';
import { HOUR_MS, planRounds } from './rounds.mjs';

/** More than a burst has calls, so that no two of them meet. */
const KEYS = 128;
export const PARTS = 10;

/** The parent learns which rounds this process has, because an earlier build lacks some. */
export function serveCalls(calls, acts, hello) {
  const rounds = planRounds(calls);
  const plan = ({ call, count, bytes }) => {
    const { run = rounds[call], before, after, usesUp } = rounds[call];
    const keys = Array.from({ length: usesUp ? count : KEYS }, (_, at) => `${call}-${bytes}-${at}`);
    const text = Buffer.alloc(bytes, 'v');
    let serial = Date.now();
    return { run, before, after, keys, makeValue: () => (text.write(`${serial++}`), text.latin1Slice()) };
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
    async finish(load) {
      const { after, keys } = plan(load);
      await after?.(keys);
    },
  });
  process.once('disconnect', () => process.exit(0));
  process.send({ ...hello, calls: Object.keys(rounds).filter((name) => rounds[name]) });
}

/**
 * Serves the calls of a plain client. Its locks and elections are leases: `acquire(key)` resolves with an id for `extend` and `release`.
 * Its calls to other processes are HTTP requests.
 */
export async function servePlainCalls({ extend, ...calls }) {
  const { acquire, release, set, remove, take } = calls;
  const http = await serveHttp();
  const leases = {
    lock: async (key) => release(key, await acquire(key)),
    async renew(key) {
      const id = await acquire(key);
      await extend(key, id);
      await release(key, id);
    },
    forceRelease: release,
    lead: acquire,
    leave: release,
    open: (key) => set(`open-${key}`, '').then(() => acquire(key)),
    close: (key, id) => remove(`open-${key}`).then(() => release(key, id)),
    move: (key, id) => release(key, id).then(() => acquire(key, id)),
  };
  serveCalls({ ...http.calls, ...leases, tryTake: take, ...calls }, { meet: http.meet }, { port: http.port });
}

/** The plain way to call another process. Returns the calls, the act that names the ports of the others, and this port. */
async function serveHttp() {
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
      sendPattern: callOne,
      ask: (_, value) => Promise.all(ports.map((port) => post(port, value))),
      stream: (_, value) => post(ports[1], value, '/parts'),
    },
  };
}
