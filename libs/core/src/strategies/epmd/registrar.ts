/**
 * Keeps this node registered at the port mapper of its host. If there is none, this process becomes the port
 * mapper. When the port mapper's process ends, the connections of all nodes close: the first one to react
 * takes over, and the others register there. The same applies to a restarted port mapper.
 */
import type { Socket } from 'node:net';
import { register } from './epmd-client.js';
import { PortMapper } from './port-mapper.js';
import { codeOf } from '../../support/unknown-value.js';
import type { HostPort } from '../../support/contact-point.js';
import type { Cancel, Runtime } from '../../support/runtime.js';

export interface Registration {
  /** Candidate names. The first free one is used. */
  readonly names: readonly string[];
  readonly port: number;
  readonly extra: Buffer;
}

/**
 * Delay before a lost registration is repeated, in milliseconds. Doubles after failures and short
 * registrations.
 */
const AGAIN_MS = { min: 20, max: 5_000 };
/** Minimum duration of a successful registration, in milliseconds. */
const LASTING_MS = 5_000;

export class Registrar {
  private mapper: PortMapper | undefined;
  private socket: Socket | undefined;
  private timer: Cancel | undefined;
  private againMs = AGAIN_MS.min;
  private stopped = false;

  constructor(
    private readonly address: HostPort,
    /** Bind address of our own port mapper; all addresses if undefined. */
    private readonly mapperHost: string | undefined,
    private readonly registration: Registration,
    private readonly note: (text: string) => void,
    private readonly runtime: Runtime,
  ) {}

  /** Resolves once registered. Rejects if that is not possible now, and may be called again. */
  async register(): Promise<void> {
    const socket = await this.registerThere().catch(async (error: unknown) => {
      if (!isRefused(error)) throw error;
      await this.becomeMapper();
      return this.registerThere();
    });
    if (this.stopped) {
      socket.destroy();
      return;
    }
    const since = this.runtime.wall();
    this.socket = socket;
    socket.once('close', () => {
      if (this.runtime.wall() - since > LASTING_MS) this.againMs = AGAIN_MS.min;
      this.registerSoon();
    });
    if (socket.destroyed) this.registerSoon();
  }

  async stop(): Promise<void> {
    this.stopped = true;
    this.timer?.();
    this.socket?.destroy();
    await this.mapper?.close();
    this.mapper = undefined;
  }

  private async registerThere(): Promise<Socket> {
    const { names, port, extra } = this.registration;
    for (const name of names) {
      const socket = await register(this.address, name, port, extra);
      if (socket) return socket;
    }
    throw new Error(
      `port mapper ${this.address.host}:${this.address.port} refuses the names ${names.join(', ')}`,
    );
  }

  private async becomeMapper(): Promise<void> {
    try {
      await this.mapper?.close();
      const mapper = await PortMapper.listen(this.address.port, this.mapperHost);
      if (this.stopped) return await mapper.close();
      this.mapper = mapper;
    } catch (error) {
      // Another process became the port mapper first.
      if (codeOf(error) !== 'EADDRINUSE') throw error;
    }
  }

  private registerSoon(): void {
    if (this.stopped) return;
    this.timer?.();
    const afterMs = this.againMs * (0.5 + this.runtime.random());
    this.againMs = Math.min(this.againMs * 2, AGAIN_MS.max);
    this.timer = this.runtime.after(afterMs, () => {
      this.register().catch((error: unknown) => {
        if (!this.stopped)
          this.note(`not registered at the port mapper of this host, retrying: ${String(error)}`);
        this.registerSoon();
      });
    });
  }
}

function isRefused(error: unknown): boolean {
  return codeOf(error) === 'ECONNREFUSED';
}
