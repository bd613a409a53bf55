/** A TCP proxy between two nodes that simulates network failures. */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { Address } from '@nest-cluster/protocol';

interface Pair {
  /** Connection with the dialler. */
  readonly near: Socket;
  /** Connection with the dialled node. */
  readonly far: Socket | undefined;
}

export class TcpProxy {
  private readonly pairs: Pair[] = [];

  private constructor(private readonly server: Server) {}

  /** Without a target, it discards all input and never answers. */
  static async start(targetPort?: number): Promise<TcpProxy> {
    const server = createServer((near) => relay.join(near, targetPort));
    const relay = new TcpProxy(server);
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    return relay;
  }

  get address(): Address {
    const { port } = this.server.address() as AddressInfo;
    return `127.0.0.1:${port}` as Address;
  }

  /** Number of accepted connections so far. */
  get count(): number {
    return this.pairs.length;
  }

  /** Resets the dialler's connections. The dialled node does not notice. */
  cutTowardsDialler(): void {
    for (const { near, far } of this.pairs) {
      near.unpipe();
      far?.unpipe();
      near.resetAndDestroy();
    }
  }

  /** Stops reading from the dialled node. */
  hold(): void {
    for (const { near, far } of this.pairs) far?.unpipe(near).pause();
  }

  release(): void {
    for (const { near, far } of this.pairs) far?.pipe(near, { end: false });
  }

  async close(): Promise<void> {
    for (const { near, far } of this.pairs) {
      near.destroy();
      far?.destroy();
    }
    await new Promise((resolve) => this.server.close(resolve));
  }

  private join(near: Socket, targetPort: number | undefined): void {
    near.on('error', () => near.destroy());
    const far = targetPort === undefined ? undefined : connect(targetPort, '127.0.0.1');
    this.pairs.push({ near, far });
    if (!far) {
      near.resume();
      return;
    }
    far.on('error', () => far.destroy());
    near.pipe(far, { end: false });
    far.pipe(near, { end: false });
  }
}
