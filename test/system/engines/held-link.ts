/** A connection to a server that can keep the requests of a node, and deliver them after the node has given up. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

interface Held {
  readonly to: Socket;
  readonly bytes: Buffer;
}

export class HeldLink {
  private readonly sockets = new Set<Socket>();
  /** Connections to the server that stay open although the node has lost its end. */
  private readonly kept = new Set<Socket>();
  private held: Held[] | undefined;

  private constructor(private readonly server: Server) {}

  static async start(target: number): Promise<HeldLink> {
    const server = createServer((near) => link.join(near, connect(target, '127.0.0.1')));
    const link = new HeldLink(server);
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return link;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  /** From now on, requests are kept. */
  hold(): void {
    this.held = [];
  }

  get heldBytes(): number {
    return (this.held ?? []).reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** The node loses its connections, and can open new ones. The server notices nothing. Returns what delivers the requests. */
  cut(): () => Promise<void> {
    const { held = [] } = this;
    this.held = undefined;
    for (const { to } of held) this.kept.add(to);
    for (const socket of this.sockets) if (!this.kept.has(socket)) socket.destroy();
    return async () => {
      const answers = Array.from(this.kept, (to) => once(to, 'data'));
      for (const { to, bytes } of held) to.write(bytes);
      await Promise.all(answers);
    };
  }

  async close(): Promise<void> {
    for (const socket of this.sockets) socket.destroy();
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket, far: Socket): void {
    near.on('data', (bytes: Buffer) => {
      if (this.held === undefined) far.write(bytes);
      else this.held.push({ to: far, bytes });
    });
    far.on('data', (bytes) => near.destroyed || near.write(bytes));
    far.on('close', () => near.destroy());
    near.on('close', () => this.kept.has(far) || far.destroy());
    for (const socket of [near, far]) {
      this.sockets.add(socket);
      socket.on('error', () => undefined).on('close', () => this.sockets.delete(socket));
    }
  }
}
