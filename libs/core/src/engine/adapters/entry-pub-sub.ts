/**
 * Publish and subscribe for an engine that only stores entries. Each call of `publish` writes an entry with a new key, all
 * nodes follow these entries, and the writer deletes them after some seconds.
 */
import { answerWithin, untilAborted } from '../../support/abort.js';
import type { EnginePacket, PubSub } from '../../backend/cluster-engine.js';
import { inBackground, NODE_RUNTIME, pause, type Runtime } from '../../support/runtime.js';
import type { StoreEngine, StoreEngineChange } from '../../backend/store-engine.js';

/** The first line of an entry. Each further line has a channel, a space and a text. */
const FORMAT = 'packets 1';
/** An entry takes further packets up to this length. */
const ENTRY_LENGTH = 256 * 1_024;
/** Time until the writer deletes an entry, in milliseconds. A node that has not read it by then may miss its packets. */
const KEPT_MS = 10_000;
/** Other nodes delete an entry after one to two times this, in milliseconds. The chance lets one node do it for all. */
const ABANDONED_MS = 60_000;
const SWEEP_MS = 1_000;
const DELETED_AT_ONCE = 8;
const TIMEOUT_MS = 5_000;

interface Listener {
  readonly channel: string;
  readonly heard: (text: string) => void;
}

/** Implements `PubSub` on entries that serve no other purpose. Every node receives the packets of all channels. */
export class EntryPubSub implements PubSub {
  /** Maximum length of the text of a packet. */
  readonly textMax: number = 64 * 1_024;
  private readonly listeners = new Set<Listener>();
  private readonly stored = new Map<string, { readonly revision: number; readonly until: number }>();
  private readonly closing = new AbortController();
  private feed: { readonly listed: Promise<unknown>; readonly ended: Promise<unknown> } | undefined;
  private isSweeping = false;

  constructor(
    private readonly entries: StoreEngine,
    private readonly runtime: Runtime = NODE_RUNTIME,
  ) {}

  /** As in `PubSub`. */
  async listen(
    channel: string,
    heard: (text: string) => void,
    signal: AbortSignal,
    began: () => void,
  ): Promise<void> {
    const { listed, ended } = (this.feed ??= this.openFeed());
    const listener = { channel, heard };
    this.listeners.add(listener);
    try {
      await untilAborted(listed, signal);
      if (!signal.aborted) began();
      await untilAborted(ended, signal);
    } finally {
      this.listeners.delete(listener);
    }
  }

  /** As in `PubSub`. */
  async publish(packets: readonly EnginePacket[], signal: AbortSignal): Promise<void> {
    let lines = FORMAT;
    for (const [index, { channel, text }] of packets.entries()) {
      lines += `\n${channel} ${text}`;
      if (lines.length < ENTRY_LENGTH && index < packets.length - 1) continue;
      const key = `${Math.floor(this.runtime.wall())} ${this.runtime.id()}`;
      const result = await this.entries.write({ key, bytes: Buffer.from(lines), expected: 'absent' }, signal);
      if (result.type === 'conflict') throw new Error('the engine has refused a new entry for messages');
      this.deleteLater(key, result.revision, KEPT_MS);
      lines = FORMAT;
    }
  }

  /** Ends all subscriptions. Other nodes delete the entries that are left. */
  close(): void {
    this.closing.abort();
  }

  private openFeed(): NonNullable<EntryPubSub['feed']> {
    const { signal } = this.closing;
    // Listed packets were published before this node listened.
    const listed = this.entries.list((entry) => this.noteListed(entry), signal);
    listed.then(() => this.deleteDue()).catch(() => undefined);
    const changed = (change: StoreEngineChange): void => {
      this.noteChange(change);
      if (change.bytes !== null) this.deliverPackets(change.bytes);
    };
    const ended = listed
      .then((after) => this.entries.follow(after, changed, signal))
      .finally(() => (this.feed = undefined));
    // Each listener gets the error.
    ended.catch(() => undefined);
    return { listed, ended };
  }

  private deliverPackets(bytes: Uint8Array): void {
    const [format, ...lines] = Buffer.from(bytes).toString().split('\n');
    if (format !== FORMAT)
      throw new Error('another node sends messages in an unknown format: update nest-cluster on this node');
    for (const line of lines)
      for (const { channel, heard } of this.listeners)
        if (line.startsWith(`${channel} `)) heard(line.slice(channel.length + 1));
  }

  /** Nodes that each run for less than a minute would never delete an entry, so its key says when it was written. */
  private noteListed(entry: StoreEngineChange): void {
    const writtenAt = Number(/^\d+(?= )/.exec(entry.key)?.[0]);
    if (this.runtime.wall() > writtenAt + ABANDONED_MS) this.deleteLater(entry.key, entry.revision, 0);
    else this.noteChange(entry);
  }

  private noteChange({ key, bytes, revision }: StoreEngineChange): void {
    if (bytes === null) this.stored.delete(key);
    else if (!this.stored.has(key))
      this.deleteLater(key, revision, ABANDONED_MS * (1 + this.runtime.random()));
  }

  private deleteLater(key: string, revision: number, afterMs: number): void {
    this.stored.set(key, { revision, until: this.runtime.mono() + afterMs });
    if (!this.isSweeping) void this.sweepEntries();
  }

  private async sweepEntries(): Promise<void> {
    const { signal } = this.closing;
    this.isSweeping = true;
    while (this.stored.size > 0 && !signal.aborted) {
      await pause(SWEEP_MS, signal, inBackground(this.runtime));
      // After a failure, the next sweep tries again.
      await this.deleteDue().catch(() => undefined);
    }
    this.isSweeping = false;
  }

  private async deleteDue(): Promise<void> {
    const now = this.runtime.mono();
    const due = [...this.stored].filter(([, { until }]) => until <= now);
    for (let at = 0; at < due.length && !this.closing.signal.aborted; at += DELETED_AT_ONCE) {
      const deleteSome = (signal: AbortSignal): Promise<unknown> =>
        Promise.all(
          due.slice(at, at + DELETED_AT_ONCE).map(async ([key, { revision }]) => {
            await this.entries.write({ key, bytes: null, expected: revision }, signal);
            this.stored.delete(key);
          }),
        );
      await answerWithin(TIMEOUT_MS, 'the engine', deleteSome, [this.closing.signal], this.runtime);
    }
  }
}
