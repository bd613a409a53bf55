/**
 * The notifications of one set of entries. A write sends its changes to a secret channel, because every role of a database may
 * listen and notify. It then sends only its writer to the common channel, which is all that earlier releases send and read.
 */
import {
  BACKGROUND_RUNTIME,
  decodeNotice,
  pause,
  withAnySignal,
  withOwnSignal,
  type ChangeFollower,
} from '@nest-cluster/core/engine';
import type { Channel } from '../client/channel.js';
import { SECRET_CHANNEL, STORE_CHANNEL } from './entry-table.js';

/** Interval of reads, in milliseconds: before and after notifications have proved to work, and without them. */
const POLL_MS = { connecting: 20, listening: 5_000, missing: 250, missingAndQuiet: 1_000 };
/** Time without a change after which the entries count as quiet, in milliseconds. */
const QUIET_MS = 3_000;
/** Delay before notifications are requested again, in milliseconds. */
const RETRY_MS = 1_000;

export class ChangeListener {
  private state: 'connecting' | 'missing' | 'listening' = 'connecting';
  private hasListened = false;
  private secret = '';
  private secretChanged = new AbortController();
  /** The writer whose changes came with the last notification. */
  private announced: string | undefined;

  constructor(
    readonly follower: ChangeFollower,
    private readonly cluster: string,
    /** Marks notifications of this node. */
    private readonly writer: string,
    /** Sends a notification to the common channel. */
    private readonly notify: (payload: string) => Promise<unknown>,
  ) {}

  get pollMs(): number {
    const { state, follower } = this;
    if (state === 'connecting' || (state === 'listening' && !follower.hasMissedNotifications))
      return POLL_MS[state];
    return follower.quietMs < QUIET_MS ? POLL_MS.missing : POLL_MS.missingAndQuiet;
  }

  /** The first write chooses the secret, and so does the first one after all rows were deleted. */
  useSecret(secret: string): void {
    if (secret === this.secret || !/^[0-9a-f]{32}$/.test(secret)) return;
    this.secret = secret;
    this.secretChanged.abort();
  }

  /** Without notifications, changes are read more often. Reads also show whether the server can be reached. */
  async listen(channel: Channel | undefined, signal: AbortSignal): Promise<void> {
    while (channel !== undefined && !signal.aborted) {
      try {
        if ((await channel.isPooled(signal)) === true) break;
        await withOwnSignal(signal, (ended) =>
          Promise.all([
            channel.listen(STORE_CHANNEL, (payload) => this.takeWriter(payload), ended),
            this.listenToChanges(channel, ended),
          ]),
        );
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
      this.secretChanged = new AbortController();
      await withAnySignal([signal, this.secretChanged.signal], (ended) =>
        this.secret === ''
          ? pause(Infinity, ended, BACKGROUND_RUNTIME)
          : channel.listen(SECRET_CHANNEL + this.secret, (payload) => this.takeChanges(payload), ended),
      );
    }
  }

  private takeChanges(payload: string): void {
    const [writer, notice = '', previous, latest, ...distances] = payload.split(' ');
    if (payload === '' || writer === this.writer) return;
    // The last write of a batch has the latest revision.
    const changes = decodeNotice(notice, (index, count) => {
      const distance = count - 1 - index;
      return distances.includes(String(distance)) ? Number(latest) - distance : undefined;
    });
    // Without changes, no notification follows in the common channel.
    this.announced = changes?.length ? writer : undefined;
    if (changes !== undefined || distances.length === 0)
      this.follower.written(changes ?? [], Number(previous), Number(latest));
  }

  private takeWriter(payload: string): void {
    this.state = payload === '' ? 'missing' : 'listening';
    if (payload !== '' && !this.hasListened) this.follower.trustNotifications();
    this.hasListened ||= payload !== '';
    // A proxy may accept the subscription and drop the notifications. This one names no cluster, so it wakes no node.
    if (payload === '') this.notify(this.writer).catch(() => undefined);
    else if (payload.slice(this.writer.length) !== this.cluster) return;
    const writer = payload.slice(0, this.writer.length);
    if (writer !== this.writer && writer !== this.announced) this.follower.wake();
    this.announced = undefined;
  }
}
