/** One connection that listens for changes of all leases, while at least one of them is watched. */
import { untilAborted } from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import type { ChannelSecret } from '../client/channel-secret.js';
import { isConnectionError } from '../client/errors.js';

/**
 * The secret follows. The payload identifies the lease. A write first sends it with a tab and the record, so that no node has to read
 * that, and then alone, because nodes of 0.9.0 know only that form.
 */
export const LEASE_CHANNEL = 'nest_cluster_leases_';
/** Each watcher also listens here, because a node of 0.9.0 looks for listeners of this channel before it believes that it is alone. */
export const PUBLIC_CHANNEL = 'nest_cluster';

type Changed = (record: string | undefined) => void;

export class LeaseChanges {
  private readonly watchers = new Set<{ readonly payload: string; readonly changed: Changed }>();
  private closing = new AbortController();
  private listening: Promise<void> = Promise.resolve();

  constructor(
    private readonly channel: Channel,
    private readonly secret: ChannelSecret,
  ) {}

  /** The stored secret may be missing or another one, for example after a restore. A failure leaves it to the next read. */
  compareSecret(stored: unknown): void {
    if (this.watchers.size > 0 && stored !== this.secret.text) this.secret.renew().catch(() => undefined);
  }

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
    let announced: string | undefined;
    const heard = (text: string, name: string): void => {
      // Any role can notify in the public channel.
      const [payload, record] = name === PUBLIC_CHANNEL ? [text] : text.split('\t');
      const isRepeated = record === undefined && payload === announced;
      announced = record === undefined ? undefined : payload;
      if (isRepeated) return;
      // Empty when it begins to listen: any lease may have been released before that.
      for (const watcher of this.watchers)
        if (payload === '' || watcher.payload === payload) watcher.changed(record);
    };
    const namesOf = (secret: string): readonly string[] => [LEASE_CHANNEL + secret, PUBLIC_CHANNEL];
    this.listening = this.secret.listen(this.channel, namesOf, heard, this.closing.signal);
  }
}
