/** A table of the cluster. Its schema creates it at the start. If that has failed, or it was dropped, its next use does. */
import { codeOf, messageOf, monotonicMs } from '@nest-cluster/core/engine';
import type { Database } from './database.js';
import { leaveStandby, TIMEOUT_MS, type StandbyError } from './errors.js';
import type { Row } from './rows.js';
import type { ChosenSchema, Schema } from './schema.js';
import { creationOf, definitionsOf, type TableLayout } from './table-creation.js';

/** Codes of PostgreSQL. */
export const INSUFFICIENT_PRIVILEGE = '42501';
const SERIALIZATION_FAILURE = '40001';
/** The table or its schema was dropped. */
const UNDEFINED: readonly unknown[] = ['42P01', '3F000'];
/** A node that does not take the lock creates the table at the same time. */
const DUPLICATE: readonly unknown[] = ['23505', '42P06', '42P07', '42710'];

/** Stands for the schema, which is only known once the server has answered. */
export const SCHEMA = '"{schema}"';

/** An expression that makes the commit wait for the disk and for synchronous standbys, or not. It keeps the one setting that waits longer. */
export function durabilityIf(condition: string): string {
  return `set_config('synchronous_commit', case when not (${condition}) then 'off'
    when current_setting('synchronous_commit') = 'remote_apply' then 'remote_apply' else 'on' end, true)`;
}

/** A column that makes the commit wait for the disk. */
export const DURABILITY = `${durabilityIf('true')} as durability`;
/** A column that lets the commit return before it is on the disk. */
export const NO_DURABILITY = `set_config('synchronous_commit', 'off', true) as durability`;

/**
 * The end of a query for the row with this primary key, in a table with another index that begins with the cluster. Both cost the same
 * while the table is tiny, and a plan that was kept with the other one would read all rows. Only the primary key has this order.
 */
export function byPrimaryKey(key: string, cluster = '$1::text'): string {
  return `where cluster = ${cluster} and key >= ${key} and key <= ${key} order by key limit 1`;
}

export class Table {
  /** For statements that go through `query` or `qualify`. It has a schema, because the search path may differ between connections. */
  readonly name: string;
  private readonly layout: TableLayout;
  private existence: Promise<ChosenSchema> | undefined;
  private wasDropped = false;
  /** Set when the table has existed. The schema never changes afterwards. */
  private chosen: ChosenSchema | undefined;
  /** The prepared statements with the real names of their tables. */
  private readonly texts = new Map<string, string>();

  constructor(
    private readonly database: Database,
    private readonly schema: Pick<Schema, 'choose' | 'review'> & Partial<Pick<Schema, 'addTable'>>,
    ownName: string,
    columns: string,
    storage = '',
    indexes: TableLayout['indexes'] = {},
  ) {
    this.name = `${SCHEMA}.${ownName}`;
    this.layout = { name: ownName, columns, storage, indexes };
    schema.addTable?.(this.layout);
  }

  /** `isPrepared`: see `Database`. */
  async query(
    sql: string,
    values: readonly string[],
    isPrepared = false,
    session: Pick<Database, 'query'> = this.database,
  ): Promise<readonly Row[]> {
    const deadline = monotonicMs() + TIMEOUT_MS;
    for (let isFirst = true; ; isFirst = false) {
      const text = this.texts.get(sql) ?? (await this.qualify(sql));
      if (isPrepared && this.existence) this.texts.set(sql, text);
      try {
        const rows = await session.query(text, values, isPrepared);
        void this.schema.review();
        return rows;
      } catch (error) {
        const code = codeOf(error);
        if (code === INSUFFICIENT_PRIVILEGE) throw await this.refused(error);
        if (isFirst && UNDEFINED.includes(code)) this.forgetTable();
        // Behind a pooler, a session cannot choose its isolation level. The statement has had no effect.
        else if (code !== SERIALIZATION_FAILURE || monotonicMs() > deadline) throw error;
      }
    }
  }

  /** Creates no table, and returns no rows without one. */
  async queryIfExists(sql: string, values: readonly string[]): Promise<readonly Row[]> {
    try {
      return await this.database.query(inSchema(await this.schema.choose(), sql), values);
    } catch (error) {
      if (UNDEFINED.includes(codeOf(error))) return [];
      throw codeOf(error) === INSUFFICIENT_PRIVILEGE ? await this.refused(error) : error;
    }
  }

  /** Creates the table if it is missing, and returns the statement with the real names of its tables. */
  async qualify(sql: string): Promise<string> {
    this.existence ??= this.createIfMissing().catch((error: unknown) => {
      this.existence = undefined;
      throw error;
    });
    return inSchema((this.chosen = await this.existence), sql);
  }

  /** Like `qualify`; undefined until that has succeeded once. */
  qualifyNow(sql: string): string | undefined {
    return this.chosen && inSchema(this.chosen, sql);
  }

  get hasExisted(): boolean {
    return this.chosen !== undefined;
  }

  leaveStandby(): StandbyError {
    return leaveStandby(this.database);
  }

  private forgetTable(): void {
    this.wasDropped = true;
    this.existence = undefined;
    this.texts.clear();
  }

  private async createIfMissing(): Promise<ChosenSchema> {
    const schema = await this.schema.choose();
    if (schema.tables.includes(this.layout.name) && !this.wasDropped) return schema;
    const create = () => this.database.query(creationOf([this.layout], schema.name, schema.isShared));
    try {
      await create().catch((error: unknown) => {
        if (!DUPLICATE.includes(codeOf(error))) throw error;
        return create();
      });
    } catch (error) {
      throw codeOf(error) === INSUFFICIENT_PRIVILEGE ? await this.refused(error) : error;
    }
    return schema;
  }

  /** The error with the statements that solve it. */
  private async refused(cause: unknown): Promise<Error> {
    const schema = await this.schema.choose();
    const [[role] = []] = await this.database.query('select quote_ident(current_user) as role');
    const statements = [
      ...(schema.isShared ? [] : [`create schema if not exists ${SCHEMA}`]),
      ...definitionsOf(this.layout, schema.name),
      `grant usage on schema ${SCHEMA} to ${String(role)}`,
      `grant select, insert, update, delete on ${this.name} to ${String(role)}`,
    ];
    const message = `${messageOf(cause)}. Run as administrator: ${inSchema(schema, statements.join('; '))}`;
    return Object.assign(new Error(message, { cause }), { code: codeOf(cause) });
  }
}

function inSchema({ name }: ChosenSchema, sql: string): string {
  return sql.replaceAll(SCHEMA, `"${name}"`);
}
