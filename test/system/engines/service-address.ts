import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** An address that stays the same when the server changes, like that of a managed service. */
export class ServiceAddress {
  /** Numbers of connections: now, at most, and in all. */
  readonly connections = { open: 0, most: 0, all: 0 };
  /** Changes what the server sends. */
  rewrite = (bytes: Buffer): Buffer => bytes;
  private readonly sockets = new Set<Socket>();

  private constructor(
    private readonly server: Server,
    /** Where new connections lead. */
    public target: number | 'silence' | undefined,
  ) {}

  static async start(target: number | 'silence'): Promise<ServiceAddress> {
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
    // After a reset of a socket that is shutting down, the process could not end.
    for (const socket of this.sockets)
      if (socket.writable) socket.resetAndDestroy();
      else socket.destroy();
  }

  /** New connections lead to this port. Existing ones stay open, but carry no data any more. */
  abandon(target: number | 'silence'): void {
    this.target = target;
    for (const socket of this.sockets) socket.removeAllListeners('data').resume();
  }

  async close(): Promise<void> {
    this.leadTo(undefined);
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket): void {
    const { connections } = this;
    connections.all++;
    if (this.target === undefined) return void near.resetAndDestroy();
    connections.most = Math.max(connections.most, ++connections.open);
    near.once('close', () => (connections.open--, this.sockets.delete(near)));
    if (this.target === 'silence') return void this.sockets.add(near.on('error', () => undefined).resume());
    const far = connect(this.target, '127.0.0.1');
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.sockets.add(from);
      from.on('data', (bytes: Buffer) => to.write(from === far ? this.rewrite(bytes) : bytes));
      from.on('error', () => undefined);
      from.once('close', () => {
        this.sockets.delete(from);
        to.destroy();
      });
    }
  }
}
