/** A connection to a NATS server that tests can cut. */
import { once } from 'node:events';
import { createServer, connect as connectTo, type AddressInfo, type Socket } from 'node:net';
import { connect, type NatsConnection } from '@nats-io/transport-node';

export interface CuttableConnection {
  readonly connection: NatsConnection;
  /** Also refuses new connections. */
  cut(): void;
  mend(): void;
  close(): Promise<void>;
}

export async function connectCuttable(port: number): Promise<CuttableConnection> {
  const sockets = new Set<Socket>();
  let isCut = false;
  const proxy = createServer((inside) => {
    const outside = connectTo(port, '127.0.0.1');
    for (const socket of [inside, outside]) {
      sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        sockets.delete(socket);
        inside.destroy();
        outside.destroy();
      });
    }
    inside.pipe(outside).pipe(inside);
    if (isCut) inside.destroy();
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const connection = await connect({
    servers: `127.0.0.1:${(proxy.address() as AddressInfo).port}`,
    ignoreClusterUpdates: true,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 100,
  });
  const cut = (): void => {
    isCut = true;
    for (const socket of sockets) socket.destroy();
  };
  return {
    connection,
    cut,
    mend: () => void (isCut = false),
    close: async () => {
      await connection.close();
      cut();
      proxy.close();
    },
  };
}
