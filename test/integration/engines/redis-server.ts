/** Real Redis servers, and an address that leads to one of them. */
import { writeFile } from 'node:fs/promises';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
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

/** An address that stays the same when the server changes, like that of a managed service. */
export class ServiceAddress {
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly server: Server,
    private target: number | undefined,
  ) {}

  static async start(target: number): Promise<ServiceAddress> {
    const server = createServer((near) => address.join(near));
    const address = new ServiceAddress(server, target);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return address;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  /** Breaks all connections. New ones lead to this port, or are refused if there is none. */
  leadTo(target: number | undefined): void {
    this.target = target;
    for (const socket of this.sockets) socket.resetAndDestroy();
  }

  /** New connections lead to this port. Existing ones stay open, but carry no data any more. */
  abandon(target: number): void {
    this.target = target;
    for (const socket of this.sockets) socket.removeAllListeners('data').resume();
  }

  async close(): Promise<void> {
    this.leadTo(undefined);
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket): void {
    if (this.target === undefined) return void near.resetAndDestroy();
    const far = connect(this.target, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.sockets.add(from);
      from.on('data', (bytes) => to.write(bytes));
      from.on('error', () => undefined);
      from.once('close', () => {
        this.sockets.delete(from);
        to.destroy();
      });
    }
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
