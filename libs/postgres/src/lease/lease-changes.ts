/** One connection that listens for changes of all leases, while at least one of them is watched. */
import { untilAborted } from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import { isConnectionError } from '../client/errors.js';

/** All clusters use this channel. The payload identifies the lease. */
export const LEASE_CHANNEL = 'nest_cluster';

type Changed = () => void;

export class LeaseChanges {
  private readonly watchers = new Set<{ readonly payload: string; readonly changed: Changed }>();
  private closing = new AbortController();
  private listening: Promise<void> = Promise.resolve();

  constructor(private readonly channel: Channel) {}

  /** Resolves when the signal aborts, or the connection is lost. Requests report an outage as well. */
  async watch(payload: string, changed: Changed, signal: AbortSignal): Promise<void> {
    const watcher = { payload, changed };
    if (this.watchers.size === 0) this.listen();
    this.watchers.add(watcher);
    try {
      await untilAborted(this.listening, signal);
    } catch (error) {
      if (!isConnectionError(error)) throw error;
    } finally {
      this.watchers.delete(watcher);
      if (this.watchers.size === 0) this.closing.abort();
    }
  }

  private listen(): void {
    this.closing = new AbortController();
    const heard = (payload: string): void => {
      // Empty when it begins to listen: any lease may have been released before that.
      for (const watcher of this.watchers)
        if (payload === '' || watcher.payload === payload) watcher.changed();
    };
    this.listening = this.channel.listen(LEASE_CHANNEL, heard, this.closing.signal);
  }
}
