import { until } from '../processes.mjs';
import { freePorts, fromPeers, isOnPath, listens, memoryFolder, start } from './install.mjs';

/** One server, without persistence. */
export async function startRedis(owned, ...more) {
  if (!isOnPath('redis-server')) return undefined;
  const [port] = await freePorts(1);
  // A replica saves what it copies, and the next server in the same folder would load it.
  const storage = ['--save', '', '--dir', memoryFolder(), '--repl-diskless-sync-delay', '0'];
  start(owned, 'redis-server', ['--bind', '127.0.0.1', ...storage, '--port', `${port}`, ...more]);
  await listens(port);
  return `redis://127.0.0.1:${port}`;
}

/** A server with two replicas. */
export async function startReplicatedRedis(owned) {
  const url = await startRedis(owned);
  if (url === undefined) return undefined;
  const { port } = new URL(url);
  await Promise.all([1, 2].map(() => startRedis(owned, '--replicaof', '127.0.0.1', port)));
  return url;
}

/**
 * Returns a function that resolves when one of the two replicas has all earlier writes of this client, which makes a majority of three. One
 * `WAIT` serves all writes of a turn.
 */
export function replicaWaitOf(client) {
  let replicated;
  return () =>
    (replicated ??= new Promise((resolve) => {
      process.nextTick(() => {
        replicated = undefined;
        resolve(client.wait(1, 0));
      });
    }));
}

/** Time until a running server has copied this many keys of 100 bytes, in milliseconds, and the bytes for each of them. */
export async function joinRedis(owned, count) {
  const url = await startRedis(owned);
  if (url === undefined) return undefined;
  const Redis = fromPeers('ioredis');
  const [primary, replica] = [new Redis(url), new Redis(await startRedis(owned))];
  const memory = async () => Number(/used_memory:(\d+)/.exec(await primary.info('memory'))[1]);
  const empty = await memory();
  const fill = `for key = 1, ${count} do redis.call('SET', 'join-' .. key, string.sub(key .. ARGV[1], 1, 100)) end`;
  await primary.eval(fill, 0, '.'.repeat(100));
  const bytes = ((await memory()) - empty) / count;
  const begin = performance.now();
  await replica.replicaof('127.0.0.1', new URL(url).port);
  await until(async () => (await replica.info('replication')).includes('master_link_status:up'));
  const ms = performance.now() - begin;
  for (const client of [primary, replica]) client.disconnect();
  return { ms, bytes };
}
