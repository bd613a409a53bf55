/**
 * A proxy on loopback that delays, holds back or breaks the traffic to a server. Specs and benchmarks use it too. It is in this folder
 * because the compiled days are copied to former releases, where they can import no other file of this checkout.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';

type Direction = 'request' | 'answer';

export class DelayingProxy {
  /** The time of a round trip, unless the constructor got `delayOf`. It may change at any time. */
  latencyMs = 0;
  /** The traffic in both directions. */
  bytes = 0;
  private readonly sockets = new Set<Socket>();
  private readonly server = createServer({ noDelay: true }, (near) => this.accept(near));
  private silentUntil = 0;
  private brokenUntil = 0;

  /** `delayOf` returns the delay of one chunk in milliseconds, or null to pass it on without a timer. */
  constructor(
    private readonly target: number,
    private readonly delayOf: (direction: Direction) => number | null = () => this.latencyMs / 2,
  ) {}

  static async start(target: number): Promise<DelayingProxy> {
    const proxy = new DelayingProxy(target);
    await proxy.listen();
    return proxy;
  }

  get port(): number {
    return (this.server.address() as AddressInfo).port;
  }

  get connections(): number {
    return Math.ceil(this.sockets.size / 2);
  }

  /** A socket file can be reached from another network namespace. */
  async listenAt(file: string): Promise<void> {
    await once(this.server.listen(file).unref(), 'listening');
  }

  async listen(): Promise<number> {
    await once(this.server.listen(0, '127.0.0.1').unref(), 'listening');
    return this.port;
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
    this.forward(near, far, 'request');
    this.forward(far, near, 'answer');
  }

  private forward(from: Socket, to: Socket, direction: Direction): void {
    // The chain keeps the order of the chunks when the delay falls.
    let earlier: Promise<unknown> = Promise.resolve();
    const deliver = (act: () => void): void => {
      const delayMs = this.delayOf(direction);
      const ms = Math.max(0, this.silentUntil - Date.now()) + (delayMs ?? 0);
      const timer = delayMs === null && ms === 0 ? undefined : pause(ms, undefined, { ref: false });
      earlier = Promise.all([earlier, timer]).then(act);
    };
    this.sockets.add(from);
    from.on('error', () => undefined);
    from.on('data', (chunk: Buffer) => {
      this.bytes += chunk.length;
      deliver(() => to.write(chunk));
    });
    from.on('close', () => {
      this.sockets.delete(from);
      deliver(() => to.end());
    });
  }
}
