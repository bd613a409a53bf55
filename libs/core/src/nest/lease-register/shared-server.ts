/**
 * One connection for the cluster's leader and all elections by name. The first of them opens it, and the last one
 * closes it.
 */
import type { LeaseServer } from '../../ports/lease-register.js';

export class SharedServer {
  private opened: Promise<LeaseServer> | undefined;
  private users = 0;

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

  async exit(): Promise<void> {
    if (--this.users > 0) return;
    const { opened } = this;
    this.opened = undefined;
    await (await opened)?.close?.();
  }
}
