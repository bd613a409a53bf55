/**
 * The secret in the names of a cluster's channels. PostgreSQL lets every role listen to every channel whose name it knows, so only roles
 * that may read the tables must learn the names.
 */
import { randomBytes } from 'node:crypto';
import { untilAborted, withAnySignal, withOwnSignal } from '@nest-cluster/core/engine';
import type { Channel } from './channel.js';
import type { Table } from './table.js';

export class ChannelSecret {
  /** The value of `cluster` in the row of the secret. The name of a cluster has no space. */
  readonly row: string;
  /** It is stored again if the row was lost, so that running nodes keep their channels. */
  private known = randomBytes(16).toString('hex');
  private outdating = new AbortController();

  constructor(
    private readonly table: Table,
    /** Stores the secret `$2` in the row `$1` unless that exists, and returns the stored one. */
    private readonly statement: string,
    cluster: string,
  ) {
    this.row = `${cluster} secret`;
  }

  /** A guess until `renew` has resolved. */
  get text(): string {
    return this.known;
  }

  /** Takes the stored secret, or stores its own. */
  async renew(): Promise<void> {
    const [[stored] = []] = await this.table.query(this.statement, [this.row, this.known]);
    if (stored === this.known) return;
    const { outdating } = this;
    this.known = String(stored);
    this.outdating = new AbortController();
    outdating.abort();
  }

  /** Like `Channel.listen`, for all the names that `namesOf` gives. It also resolves when the secret is replaced. */
  async listen(
    channel: Channel,
    namesOf: (secret: string) => readonly string[],
    heard: (payload: string, name: string) => void,
    signal: AbortSignal,
  ): Promise<void> {
    await untilAborted(this.renew(), signal);
    const names = namesOf(this.known);
    let awaited = names.length;
    const takeFrom = (name: string) => (payload: string) =>
      void ((payload !== '' || --awaited === 0) && heard(payload, name));
    await withAnySignal([signal, this.outdating.signal], (current) =>
      withOwnSignal(current, (ended) =>
        Promise.race(names.map((name) => channel.listen(name, takeFrom(name), ended))),
      ),
    );
  }
}
