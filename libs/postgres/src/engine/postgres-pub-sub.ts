/**
 * Messages as notifications. A node behind a pooler can send them, but receives none. It therefore registers as a reader, and
 * while there is one, all nodes also write their packets as entries. So nodes of both kinds hear each other.
 *
 * Each channel has a secret name. A node also listens to a public one, which gets no packets: `mayHaveListener` of all nodes looks for the
 * advisory lock of that name.
 */
import { hash, randomUUID } from 'node:crypto';
import type { ContactRegistry, EnginePacket, PubSub } from '@nest-cluster/core';
import {
  BACKGROUND_RUNTIME,
  EntryPubSub,
  Once,
  orAborted,
  pause,
  TextLogger,
  untilAborted,
  withOwnSignal,
} from '@nest-cluster/core/engine';
import { isListenedTo, lockKeysOf } from '../client/channel.js';
import { ChannelSecret } from '../client/channel-secret.js';
import type { Database } from '../client/database.js';
import type { Schema } from '../client/schema.js';
import { NO_DURABILITY, type Table } from '../client/table.js';
import { contactsIn, contactTable } from '../discovery/contact-table.js';
import { POLL_MS } from '../store/change-listener.js';
import { EntryStore } from '../store/entry-store.js';

/** Time for which a reader stays registered, in milliseconds. */
const READER_MS = 60_000;

/** So many names of channels are remembered, because a hash costs as much as the rest of a packet. */
const CHANNELS_MAX = 1_024;

/** The payload of an alert, which is no packet. An empty one means that a subscription has begun. */
export const ALERT = '!';

/** The value of `cluster` in the rows of sessions. The name of a cluster has no space. */
export function sessionsOf(cluster: string): string {
  return `${cluster} sessions`;
}

/** While a session has its entry as its id, nodes of 0.9.0 send their packets to the public channels. */
export function markSession(id: string): string {
  return `${id} private`;
}

export function markSessions(sessions: ContactRegistry): ContactRegistry {
  return {
    ...sessions,
    put: (id, ...rest) => sessions.put(markSession(id), ...rest),
    delete: (id, signal) => sessions.delete(markSession(id), signal),
  };
}

export class PostgresPubSub implements PubSub {
  /** A notification has less than 8,000 bytes. */
  readonly textMax = 7_900;
  /** Each `publish` shows whether some node of the cluster polls. */
  delayMs = 0;
  /** The value of `cluster` in the rows of readers. */
  readonly readersRow: string;
  private readonly secret: ChannelSecret;
  private readonly entries: EntryPubSub;
  private readonly readers: ContactRegistry;
  private readonly table: Table;
  private readonly sql: ReturnType<typeof statements>;
  private readonly id = randomUUID();
  private channels = { secret: '', names: new Map<string, string>() };
  private readonly warning = new Once();

  constructor(
    private readonly database: Database,
    private readonly schema: Schema,
    private readonly cluster: string,
  ) {
    this.entries = new EntryPubSub(
      new EntryStore(database, schema, cluster, { space: 'packets', deletedMs: READER_MS }),
    );
    this.table = contactTable(database, schema);
    this.sql = statements(this.table.name);
    this.readersRow = `${cluster} readers`;
    this.readers = contactsIn(this.table, this.readersRow);
    const keepSecret = `insert into ${this.table.name} as stored (cluster, id, entry, expires) values ($1::text, '', $2::text, 'infinity')
      on conflict (cluster, id) do update set entry = stored.entry returning entry`;
    this.secret = new ChannelSecret(this.table, keepSecret, cluster);
  }

  async listen(
    name: string,
    heard: (text: string) => void,
    signal: AbortSignal,
    began: () => void,
  ): Promise<void> {
    const { channel } = this.database;
    const schema = await untilAborted(this.schema.choose(), signal);
    if (schema === undefined) return;
    if (channel !== undefined && (await channel.isPooled(signal)) !== true) {
      const namesOf = (secret: string): readonly string[] =>
        [schema.name, secret].map((scope) => this.channelOf(scope, name));
      const take = (text: string): void => (text === '' ? began() : heard(text === ALERT ? '' : text));
      return this.secret.listen(channel, namesOf, take, signal);
    }
    this.warnOfPolling();
    await this.readers.put(this.id, '', READER_MS, signal);
    await withOwnSignal(signal, (ended) =>
      Promise.race([this.entries.listen(name, heard, ended, began), this.renewReader(ended)]),
    );
  }

  async publish(packets: readonly EnginePacket[], signal: AbortSignal): Promise<void> {
    const { table, secret, sql } = this;
    const parts = packets.map(({ channel, text }) => [this.secretChannelOf(channel), text]);
    const [lone] = parts.length === 1 ? parts : [];
    const sent = lone ?? [parts.map((part) => part.join('\t')).join('\n')];
    const values = [this.readersRow, secret.row, secret.text, ...sent];
    const [[hasReaders] = []] = await orAborted(table.query(lone ? sql.one : sql.many, values, true), signal);
    // The stored secret is another one, for example after a restore, so nothing was sent.
    if (hasReaders === undefined) {
      await orAborted(secret.renew(), signal);
      return this.publish(packets, signal);
    }
    this.delayMs = hasReaders === 'true' ? POLL_MS.missingAndQuiet : 0;
    if (hasReaders === 'true') await this.entries.publish(packets, signal);
  }

  async mayHaveListener(channel: string, signal: AbortSignal): Promise<boolean> {
    const sql = `select (${isListenedTo(this.table.name)})::text as listens`;
    const { name: schema } = await orAborted(this.schema.choose(), signal);
    const values = [this.readersRow, ...lockKeysOf(this.channelOf(schema, channel)).map(String)];
    const [[listens] = []] = await orAborted(this.table.query(sql, values), signal);
    return listens === 'true';
  }

  secretChannelOf(name: string): string {
    const { text } = this.secret;
    if (this.channels.secret !== text || this.channels.names.size >= CHANNELS_MAX)
      this.channels = { secret: text, names: new Map() };
    const channel = this.channels.names.get(name) ?? this.channelOf(text, name);
    this.channels.names.set(name, channel);
    return channel;
  }

  close(): void {
    this.entries.close();
  }

  private async renewReader(signal: AbortSignal): Promise<void> {
    for (;;) {
      await pause(READER_MS / 3, signal, BACKGROUND_RUNTIME);
      if (signal.aborted) return;
      await this.readers.put(this.id, '', READER_MS, signal);
    }
  }

  /** A name has at most 63 bytes, and all schemas share the channels. `scope` is the secret, or the schema for the public name. */
  private channelOf(scope: string, name: string): string {
    return `nest_cluster_${hash('sha1', `${scope} ${this.cluster} ${name}`)}`;
  }

  private warnOfPolling(): void {
    if (!this.warning.isFirst()) return;
    new TextLogger('ClusterPostgres').warn(
      'messages and changes arrive up to 250 ms late, or 1 s after a quiet time, because this node does not listen through a pooler, a proxy or a wrapped client: set listenUrl (CLUSTER_POSTGRES_LISTEN_URL) to the address of the server itself, or of a pooler in session mode',
    );
  }
}

/**
 * `$1` is the row of the readers, and `$2` and `$3` are that of the secret and its text. The answer has no row if the secret is another.
 * Commits that notify run one after another, so these must not wait for the disk.
 */
function statements(table: string) {
  const publish = (notify: string): string =>
    `select exists (select from ${table} where cluster = $1::text and expires > now())::text as readers, ${notify}::text as sent, ${NO_DURABILITY}
      from ${table} where cluster = $2::text and id = '' and entry = $3::text`;
  return {
    one: publish('pg_notify($4::text, $5::text)'),
    many: publish(`(select count(pg_notify(split_part(line, chr(9), 1), split_part(line, chr(9), 2))::text)
      from unnest(string_to_array($4::text, chr(10))) as line)`),
  };
}
