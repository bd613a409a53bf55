/**
 * Leaves new connections to the other workers of `node:cluster`, as in a reload of PM2. The primary would send them until the
 * server closes, so they would reach destroyed providers, and Node would reset each one whose first request it has not read yet.
 */
import { Server } from 'node:net';
import type { Cancel, Runtime } from '../../support/runtime.js';
import { returnsToPrimary } from '../../host/node-servers.js';

/** Time that an accepted connection gets for its handshake and its first request, in milliseconds. */
const FIRST_REQUEST_MS = 250;
/** Connections are turned away for only this many milliseconds, because they wait in the primary if no other worker serves. */
const TURN_AWAY_MS = 1_000;

export class NewConnections {
  private readonly servers = new Set<Server>();
  private acceptedAt = -Infinity;
  private stopTimer: Cancel | undefined;
  /** The servers that turn connections away, each with its own `maxConnections`. */
  private readonly limits = new Map<Server, number>();

  constructor(private readonly runtime: Pick<Runtime, 'mono' | 'after' | 'background' | 'soon'>) {}

  watchServer(server: unknown): void {
    if (!(server instanceof Server) || this.servers.has(server)) return;
    this.servers.add(server);
    server.on('connection', () => (this.acceptedAt = this.runtime.mono()));
  }

  /** Resolves when the accepted connections have had their time for a first request, or after `timeoutMs`. */
  async turnAway(timeoutMs: number): Promise<void> {
    const { runtime, limits } = this;
    for (const server of this.servers) {
      if (limits.has(server) || !returnsToPrimary(server)) continue;
      limits.set(server, server.maxConnections);
      server.maxConnections = 0;
    }
    if (limits.size === 0) return;
    this.stopTimer?.();
    this.stopTimer = runtime.background(TURN_AWAY_MS, () => this.acceptAgain());
    const leftMs = Math.min(this.acceptedAt + FIRST_REQUEST_MS - runtime.mono(), timeoutMs);
    if (leftMs > 0) await new Promise<void>((resolve) => runtime.after(leftMs, () => runtime.soon(resolve)));
  }

  acceptAgain(): void {
    this.stopTimer?.();
    for (const [server, limit] of this.limits) server.maxConnections = limit;
    this.limits.clear();
  }
}
