/** The way from one real process to its server: a proxy on loopback that delays, holds back or breaks the traffic. */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

export class Line {
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (near) => this.accept(near));
  private silentUntil = 0;
  private brokenUntil = 0;

  constructor(
    private readonly target: number,
    private readonly drawLatency: () => number,
  ) {}

  async listen(): Promise<number> {
    await once(this.server.listen(0, '127.0.0.1'), 'listening');
    return (this.server.address() as AddressInfo).port;
  }

  cut(ms: number, isSilent: boolean): void {
    const field = isSilent ? 'silentUntil' : 'brokenUntil';
    this[field] = Math.max(this[field], Date.now() + ms);
    if (!isSilent) for (const socket of this.sockets) socket.destroy();
  }

  close(): void {
    this.cut(Infinity, false);
    this.server.close();
  }

  private accept(near: Socket): void {
    if (Date.now() < this.brokenUntil) return void near.destroy();
    const far = connect({ port: this.target, host: '127.0.0.1', noDelay: true });
    this.forward(near, far);
    this.forward(far, near);
  }

  private forward(from: Socket, to: Socket): void {
    let earlier: Promise<unknown> = Promise.resolve();
    const deliver = (act: () => void): void => {
      const ms = Math.max(0, this.silentUntil - Date.now()) + this.drawLatency();
      earlier = Promise.all([earlier, pause(ms, undefined, { ref: false })]).then(act);
    };
    this.sockets.add(from);
    from.on('error', () => undefined);
    from.on('data', (chunk: Buffer) => deliver(() => to.write(chunk)));
    from.on('close', () => {
      this.sockets.delete(from);
      deliver(() => to.end());
    });
  }
}
