/** Real NATS servers with JetStream: a single one, or a cluster. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createConnection } from 'node:net';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { freePorts } from '../../support/free-port.js';
import { describeWith, installedProgram, ServerProcess } from './server-process.js';

/** Undefined if NATS is not installed. */
export const NATS = installedProgram('nats-server', '/usr/local/nats');
export const describeNats = describeWith('nats-server', NATS !== undefined);

export const addressOf = ({ port }: { readonly port: number }): string => `127.0.0.1:${port}`;

/** One server. `flags` are added to its command line. */
export async function startNats(...flags: readonly string[]): Promise<ServerProcess> {
  return await startServer(isListening, ['-js', ...flags]);
}

/** One server with this configuration file. Relative paths are in its folder. */
export function startNatsWith(configuration: string): Promise<ServerProcess> {
  return ServerProcess.start(
    {
      program: NATS ?? '',
      args: (port) => ['-a', '127.0.0.1', '-p', `${port}`, '-c', 'nats.conf'],
      isReady: isListening,
    },
    async (folder) => writeFileSync(join(folder, 'nats.conf'), configuration),
  );
}

export async function startNatsWithoutJetStream(): Promise<ServerProcess> {
  return await startServer(isListening, []);
}

/** Servers that elect a leader for each stream. Resolves once they can create streams. */
export async function startNatsCluster(
  size: number,
  ...flags: readonly string[]
): Promise<readonly ServerProcess[]> {
  const first = await freePorts(size, '127.0.0.1');
  const routes = Array.from({ length: size }, (_, index) => `nats://127.0.0.1:${first + index}`);
  const isReady = async (port: number): Promise<boolean> => {
    const connection = await connectTo(port);
    try {
      return !('error' in (await ask(connection, 'INFO', {})));
    } finally {
      await connection.close();
    }
  };
  return await Promise.all(
    routes.map((route, index) =>
      startServer(isReady, [
        '-js',
        `--name=server-${index}`,
        '--cluster_name=test',
        `--cluster=${route}`,
        `--routes=${routes.join(',')}`,
        ...flags,
      ]),
    ),
  );
}

/** Sends a request of an operator to JetStream. */
export async function ask(connection: NatsConnection, action: string, body: object): Promise<NatsAnswer> {
  const answer = await connection.request(`$JS.API.${action}`, JSON.stringify(body), { timeout: 2_000 });
  return answer.json<NatsAnswer>();
}

export interface NatsAnswer {
  readonly error?: { readonly description: string };
  readonly message?: { readonly data: string };
  /** Of a stream. */
  readonly cluster?: { readonly leader?: string };
  readonly state?: {
    readonly first_seq: number;
    readonly messages: number;
    readonly consumer_count: number;
  };
}

async function startServer(
  isReady: (port: number) => Promise<boolean>,
  flags: readonly string[],
): Promise<ServerProcess> {
  if (NATS === undefined) throw new Error('nats-server is not installed');
  return await ServerProcess.start({
    program: NATS,
    args: (port, folder) => ['-a', '127.0.0.1', '-p', `${port}`, '-sd', folder, ...flags],
    isReady,
  });
}

/** Also true if it requires a password. */
async function isListening(port: number): Promise<boolean> {
  const socket = createConnection(port, '127.0.0.1');
  try {
    await once(socket, 'data');
    return true;
  } finally {
    socket.destroy();
  }
}

const connectTo = (port: number): Promise<NatsConnection> =>
  connect({ servers: `127.0.0.1:${port}`, reconnect: false, timeout: 1_000 });
