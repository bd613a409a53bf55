/**
 * One connection for the cluster's leader and all elections by name. The first of them opens it, and the last one
 * closes it.
 */
import type { LeaseServer } from '../backend/lease-register.js';
import type { BackgroundRuntime } from '../support/runtime.js';
import { NamedLeases } from './named-leases.js';

export class SharedServer {
  private opened: Promise<LeaseServer> | undefined;
  private users = 0;
  private named: NamedLeases | undefined;

  constructor(private readonly connect: (cluster: string) => Promise<LeaseServer> | LeaseServer) {}

  /** With a connection of its own. */
  copy(): SharedServer {
    return new SharedServer(this.connect);
  }

  async enter(cluster: string): Promise<LeaseServer> {
    this.users++;
    const opened = (this.opened ??= (async () => this.connect(cluster))());
    try {
      return await opened;
    } catch (error) {
      this.users--;
      if (this.opened === opened) this.opened = undefined;
      throw error;
    }
  }

  /** All elections by name on this server share their requests. */
  shareLeases(server: LeaseServer, runtime: BackgroundRuntime): NamedLeases {
    if (this.named?.server !== server) this.named = new NamedLeases(server, runtime);
    return this.named;
  }

  async exit(): Promise<void> {
    if (--this.users > 0) return;
    const { opened } = this;
    this.opened = undefined;
    await (await opened)?.close?.();
  }
}
