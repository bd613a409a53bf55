/**
 * A prepared statement as a `Submittable` of `pg`, the interface of `pg-cursor`. All its columns are texts. A usual query also asks the
 * server for their description each time, and builds parsers and objects from it, which takes a tenth of the time of a small call.
 */
import type { Row } from './rows.js';

/** The messages of PostgreSQL's protocol, as a connection of `pg` sends them. */
export interface PgMessages {
  readonly stream: { cork?(): void; uncork?(): void };
  close(target: { readonly type: 'S'; readonly name: string }): void;
  parse(statement: { readonly name: string; readonly text: string }): void;
  bind(portal: { readonly statement: string; readonly values: readonly string[] }): void;
  execute(portal: object): void;
  sync(): void;
}

export class PgStatement {
  private readonly rows: Row[] = [];

  constructor(
    readonly name: string,
    readonly text: string,
    readonly values: readonly string[],
    /** The names of the statements that have succeeded on this connection. */
    private readonly parsed: Set<string>,
    /** `pg` wraps it for `query_timeout`. */
    public callback: (error: unknown, rows?: readonly Row[]) => void,
  ) {}

  submit(connection: PgMessages): void {
    const { name, text, values } = this;
    connection.stream.cork?.();
    if (!this.parsed.has(name)) {
      // An earlier attempt may have failed after the server had parsed it.
      connection.close({ type: 'S', name });
      connection.parse({ name, text });
    }
    connection.bind({ statement: name, values });
    connection.execute({});
    connection.sync();
    connection.stream.uncork?.();
  }

  handleDataRow({ fields }: { readonly fields: Row }): void {
    this.rows.push(fields);
  }

  /** The commit comes later, and may still fail. */
  handleCommandComplete(): void {}

  handleReadyForQuery(): void {
    this.parsed.add(this.name);
    this.callback(null, this.rows);
  }

  handleError(error: unknown): void {
    this.callback(error);
  }
}
