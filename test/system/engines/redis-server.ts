/** Real Redis servers. */
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { until } from '../../support/until.js';
import { describeWith, installedProgram, ServerProcess } from './server-process.js';

/** Undefined if Redis is not installed. */
export const REDIS_PROGRAM = installedProgram('redis-server');
export const describeRedis = describeWith('redis-server', REDIS_PROGRAM !== undefined);

const SETTINGS = '--bind 127.0.0.1 --repl-diskless-sync-delay 0';

/** Starts a server without persistence. */
export function startRedis(...options: readonly string[]): Promise<ServerProcess> {
  return ServerProcess.start({
    program: REDIS_PROGRAM ?? '',
    args: (port) => [...`--port ${port} ${SETTINGS}`.split(' '), '--save', '', ...options],
    isReady: async (port) => /PONG|NOAUTH/.test(await ask(port, 'PING')),
  });
}

/** Starts a sentinel that calls this server `main`. */
export function startSentinel(primary: ServerProcess): Promise<ServerProcess> {
  return ServerProcess.start(
    {
      program: REDIS_PROGRAM ?? '',
      args: (port, folder) => [join(folder, 'sentinel.conf'), '--port', String(port), '--sentinel'],
      isReady: async (port) => (await ask(port, 'PING')) === 'PONG',
    },
    (folder) =>
      writeFile(
        join(folder, 'sentinel.conf'),
        `bind 127.0.0.1\nsentinel monitor main 127.0.0.1 ${primary.port} 1\n`,
      ),
  );
}

/** The response of a server to one command. */
export async function ask(port: number, command: string, ...args: readonly string[]): Promise<string> {
  const client = new Redis({ port, lazyConnect: true, retryStrategy: null, enableReadyCheck: false });
  client.on('error', () => undefined);
  try {
    return String(await client.call(command, ...args));
  } catch (error) {
    return String(error);
  } finally {
    client.disconnect();
  }
}

/**
 * Adds a replica to the server, and cuts the replication. Returns the replica, which is not a primary until it
 * is promoted.
 */
export async function laggingReplica(primary: ServerProcess): Promise<ServerProcess> {
  const replica = await startRedis('--replicaof', '127.0.0.1', String(primary.port));
  await until('the replica has a copy', async () =>
    (await ask(replica.port, 'INFO', 'replication')).includes('master_link_status:up'),
  );
  await ask(replica.port, 'REPLICAOF', '127.0.0.1', '1');
  return replica;
}

export async function promote(replica: ServerProcess): Promise<void> {
  await ask(replica.port, 'REPLICAOF', 'NO', 'ONE');
}
