/**
 * The secret in the names of a cluster's channels for messages. PostgreSQL lets every role listen to every channel whose name it knows,
 * so only roles that may read the tables must learn the names.
 */
import { randomBytes } from 'node:crypto';
import type { Table } from '../client/table.js';

export class ChannelSecret {
  /** The value of `cluster` in the row of the secret, in the table of contacts. The name of a cluster has no space. */
  readonly row: string;
  /** It is stored again if the row was lost, so that running nodes keep their channels. */
  private known = randomBytes(16).toString('hex');
  private outdating = new AbortController();

  constructor(
    private readonly table: Table,
    cluster: string,
  ) {
    this.row = `${cluster} secret`;
  }

  /** A guess until `renew` has resolved. */
  get text(): string {
    return this.known;
  }

  /** Aborts when the present text is replaced. */
  get outdated(): AbortSignal {
    return this.outdating.signal;
  }

  /** Takes the stored secret, or stores its own. */
  async renew(): Promise<void> {
    const sql = `insert into ${this.table.name} as stored (cluster, id, entry, expires) values ($1::text, '', $2::text, 'infinity')
      on conflict (cluster, id) do update set entry = stored.entry returning entry`;
    const [[stored] = []] = await this.table.query(sql, [this.row, this.known]);
    if (stored === this.known) return;
    const { outdating } = this;
    this.known = String(stored);
    this.outdating = new AbortController();
    outdating.abort();
  }
}
