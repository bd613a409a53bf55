/** The notifications of one set of entries. Their channel has a secret name, because every role of a database may listen and notify. */
import {
  BACKGROUND_RUNTIME,
  decodeNotice,
  pause,
  withAnySignal,
  type ChangeFollower,
} from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import type { EntryTable } from './entry-table.js';
import { SECRET_CHANNEL } from './write-statements.js';

/** Interval of reads, in milliseconds: before and after notifications have proved to work, and without them. */
export const POLL_MS = { connecting: 20, listening: 5_000, missing: 250, missingAndQuiet: 1_000 };
/** Time without a change after which the entries count as quiet, in milliseconds. */
const QUIET_MS = 3_000;
/** Delay before notifications are requested again, in milliseconds. */
const RETRY_MS = 1_000;

export class ChangeListener {
  private state: 'connecting' | 'missing' | 'listening' = 'connecting';
  private hasListened = false;
  private secret = '';
  private secretChanged = new AbortController();

  constructor(
    readonly follower: ChangeFollower,
    private readonly table: Pick<EntryTable, 'notify' | 'write'>,
    /** Marks notifications of this node. */
    private readonly writer: string,
  ) {}

  get pollMs(): number {
    const { state, follower } = this;
    if (state === 'connecting' || (state === 'listening' && !follower.hasMissedNotifications))
      return POLL_MS[state];
    return follower.quietMs < QUIET_MS ? POLL_MS.missing : POLL_MS.missingAndQuiet;
  }

  /** The first write chooses the secret, and so does the first one after all rows were deleted. If there is none, this node sends an empty batch. */
  useSecret(secret: string): void {
    if (secret === this.secret || !/^(?:[0-9a-f]{32})?$/.test(secret)) return;
    this.secret = secret;
    this.secretChanged.abort();
  }

  /** Without notifications, changes are read more often. Reads also show whether the server can be reached. */
  async listen(channel: Channel | undefined, signal: AbortSignal): Promise<void> {
    while (channel !== undefined && !signal.aborted) {
      try {
        if ((await channel.isPooled(signal)) === true) break;
        await this.listenToChanges(channel, signal);
      } catch {
        // The connection was lost or refused.
      }
      this.state = 'missing';
      this.follower.wake();
      await pause(RETRY_MS, signal, BACKGROUND_RUNTIME);
    }
    this.state = 'missing';
  }

  private async listenToChanges(channel: Channel, signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      if (this.secret === '') this.useSecret((await this.table.write([], undefined)).secret);
      this.secretChanged = new AbortController();
      const name = SECRET_CHANNEL + this.secret;
      await withAnySignal([signal, this.secretChanged.signal], (ended) =>
        channel.listen(
          name,
          (text) => (text === '' ? this.proveDelivery(name) : this.takeChanges(text)),
          ended,
        ),
      );
    }
  }

  /** A proxy may accept the subscription and drop the notifications. This one has no changes, so it wakes no node. */
  private proveDelivery(name: string): void {
    this.state = 'missing';
    this.follower.wake();
    this.table.notify(name, `${this.writer}  0 0`).catch(() => undefined);
  }

  private takeChanges(payload: string): void {
    this.state = 'listening';
    if (!this.hasListened) this.follower.trustNotifications();
    this.hasListened = true;
    if (payload.startsWith(this.writer)) return;
    const [, notice = '', previous, latest, ...words] = payload.split(' ');
    const distances = new Set(words.map(Number));
    // The last write of a batch has the latest revision.
    const changes = decodeNotice(notice, (index, count) => {
      const distance = count - 1 - index;
      return distances.has(distance) ? Number(latest) - distance : undefined;
    });
    if (changes === undefined && distances.size > 0) this.follower.wake();
    else this.follower.written(changes ?? [], Number(previous), Number(latest));
  }
}
