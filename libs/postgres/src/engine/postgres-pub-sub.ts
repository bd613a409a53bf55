/**
 * Messages as notifications. A node behind a pooler can send them, but receives none. It therefore registers as a reader, and
 * while there is one, all nodes also write their packets as entries. So nodes of both kinds hear each other.
 *
 * Each channel has a secret name. Nodes of 0.8.0 know only a public one, which any role can work out. So a node listens to both, and
 * sends to the public one only while a node of 0.8.0 has a session. That session begins before the node is a member.
 */
import { hash, randomUUID } from 'node:crypto';
import type { ContactRegistry, EnginePacket, PubSub } from '@nest-cluster/core';
import {
  BACKGROUND_RUNTIME,
  EntryPubSub,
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
import type { Table } from '../client/table.js';
import { contactsIn, contactTable } from '../discovery/contact-table.js';
import { POLL_MS } from '../store/change-listener.js';
import { EntryStore } from '../store/entry-store.js';

/** Time for which a reader stays registered, in milliseconds. */
const READER_MS = 60_000;

/** The payload of an alert, which is no packet. An empty one means that a subscription has begun. */
export const ALERT = '!';

/** The value of `cluster` in the rows of sessions. The name of a cluster has no space. */
export function sessionsOf(cluster: string): string {
  return `${cluster} sessions`;
}

/** The session of a node of 0.8.0 has its entry as its id. Nodes list only the entries, so another id tells later nodes from those. */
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
  private readonly id = randomUUID();
  private hasWarned = false;

  constructor(
    private readonly database: Database,
    private readonly schema: Schema,
    private readonly cluster: string,
  ) {
    this.entries = new EntryPubSub(
      new EntryStore(database, schema, cluster, { space: 'packets', deletedMs: READER_MS }),
    );
    this.table = contactTable(database, schema);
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
    const { table, cluster, secret } = this;
    // Commits that notify run one after another, so this one must not wait for the disk.
    const sql = `select exists (select from ${table.name} where cluster = $1::text and expires > now())::text as readers,
        count(pg_notify(split_part(line, ' ', (select case when exists (select from ${table.name} where cluster = $3::text and id = entry)
          then 1 else 2 end)), split_part(line, chr(9), 2))::text)::text as sent,
        set_config('synchronous_commit', 'off', true) as durability
      from unnest(string_to_array($2::text, chr(10))) as line
      where exists (select from ${table.name} where cluster = $4::text and entry = $5::text)`;
    const { name: schema } = await orAborted(this.schema.choose(), signal);
    const lines = packets.map(
      ({ channel, text }) =>
        `${this.channelOf(schema, channel)} ${this.channelOf(secret.text, channel)} \t${text}`,
    );
    const values = [this.readersRow, lines.join('\n'), sessionsOf(cluster), secret.row, secret.text];
    const [[hasReaders, sent] = []] = await orAborted(table.query(sql, values, true), signal);
    // The stored secret is another one, for example after a restore, so nothing was sent.
    if (sent === '0' && packets.length > 0) {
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

  /** Nodes of 0.8.0 hear nothing there. */
  secretChannelOf(name: string): string {
    return this.channelOf(this.secret.text, name);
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
    if (this.hasWarned) return;
    this.hasWarned = true;
    new TextLogger('ClusterPostgres').warn(
      'messages and changes arrive up to 250 ms late, or 1 s after a quiet time, because this node does not listen through a pooler, a proxy or a wrapped client: set listenUrl (CLUSTER_POSTGRES_LISTEN_URL) to the address of the server itself, or of a pooler in session mode',
    );
  }
}
