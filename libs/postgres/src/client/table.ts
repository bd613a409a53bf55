/** A table that is created on first use, if the role may do that. */
import { codeOf, messageOf } from '@nest-cluster/core/engine';
import type { Database } from './database.js';
import { StandbyError } from './errors.js';
import type { Row } from './rows.js';

/** Codes of PostgreSQL. */
const UNDEFINED_TABLE = '42P01';
const INSUFFICIENT_PRIVILEGE = '42501';
/** Another node creates the table at the same time. */
const DUPLICATE: readonly unknown[] = ['23505', '42P07', '42710'];

/** A column that makes the commit wait for the disk and for synchronous standbys. It keeps the one setting that waits longer. */
export const DURABILITY = `set_config('synchronous_commit',
  case current_setting('synchronous_commit') when 'remote_apply' then 'remote_apply' else 'on' end, true) as durability`;

export class Table {
  /** With its schema, because the search path may differ between connections. */
  readonly name: string;

  constructor(
    private readonly database: Database,
    private readonly schema: string,
    name: string,
    private readonly columns: string,
    /** Storage parameters, such as ` with (fillfactor = 70)`. */
    private readonly storage = '',
  ) {
    this.name = `"${schema}".${name}`;
  }

  /** `isPrepared`: see `Database`. */
  async query(sql: string, values: readonly string[], isPrepared = false): Promise<readonly Row[]> {
    try {
      return await this.database.query(sql, values, isPrepared);
    } catch (error) {
      if (codeOf(error) === INSUFFICIENT_PRIVILEGE) throw await this.refused(error);
      if (codeOf(error) !== UNDEFINED_TABLE) throw error;
    }
    await this.create();
    return await this.database.query(sql, values);
  }

  /** A standby has answered. The address may lead to the primary by now. */
  leaveStandby(): StandbyError {
    this.database.reconnect?.();
    return new StandbyError();
  }

  private get creation(): string {
    return `create table if not exists ${this.name} (${this.columns})${this.storage}`;
  }

  private async create(): Promise<void> {
    try {
      await this.database.query(this.creation);
    } catch (error) {
      if (codeOf(error) === INSUFFICIENT_PRIVILEGE) throw await this.refused(error);
      if (!DUPLICATE.includes(codeOf(error))) throw error;
    }
  }

  /** The error with the statements that solve it. */
  private async refused(cause: unknown): Promise<Error> {
    const [[role] = []] = await this.database.query('select quote_ident(current_user) as role');
    const statements = [
      this.creation,
      `grant usage on schema "${this.schema}" to ${String(role)}`,
      `grant select, insert, update, delete on ${this.name} to ${String(role)}`,
    ];
    const message = `${messageOf(cause)}. Run as administrator: ${statements.join('; ')}`;
    return Object.assign(new Error(message, { cause }), { code: codeOf(cause) });
  }
}
