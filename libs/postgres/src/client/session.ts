/** One connection, until its first failure. */
import { hash, randomBytes } from 'node:crypto';
import { BACKGROUND_RUNTIME, outsideTrace, Watchdog, withoutNewTrace } from '@nest-cluster/core/engine';
import type { Connection, OpenConnection } from './connection.js';
import { explained, ignoreRefusal, isConnectionError, TIMEOUT_MS } from './errors.js';
import { rowsOf, type Row } from './rows.js';

/** Each statement begins with this and the id of its session, so that it can be found on the server. */
export const TAG = '/* nest-cluster ';

/**
 * Writes wait for each other, and fail at a stricter level. Without probes, the server keeps the process of a vanished host for
 * more than two hours, and with these for a minute.
 */
const SETTINGS = `select set_config(name, value, false) as setting from (values ('default_transaction_isolation', 'read committed'),
  ('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3'), ('tcp_user_timeout', '60000'))
  as settings (name, value)`;
/**
 * Planning costs more than most statements, so each keeps its first plan. That may be made for a tiny table, and must still be good when
 * the table has grown. So it has to follow an index wherever it can. The penalty for other steps would make the server compile them.
 */
const PLANNING = `select set_config(name, value, false) as setting from (values ('plan_cache_mode', 'force_generic_plan'),
  ('enable_seqscan', 'off'), ('enable_bitmapscan', 'off'), ('enable_sort', 'off'), ('jit', 'off')) as settings (name, value)`;

export class Session {
  readonly id = randomBytes(8).toString('hex');
  /** True behind a pooler such as PgBouncer, which does not deliver notifications. */
  isPooled = true;
  private notified: (payload: string, channel: string) => void = () => undefined;
  private keepsPlans = false;
  /** By their text without the tag. There are a few for each table. */
  private readonly prepared = new Map<string, { readonly text: string; readonly name: string }>();
  /** Each rejects a request that is under way. */
  private readonly pending = new Set<(reason: unknown) => void>();
  private readonly ending = new AbortController();
  private readonly connection: Connection;
  /** A block must not end the connections, because the other nodes would take this one for gone, and repeat its runs (C10). */
  private readonly watchdog = new Watchdog(
    TIMEOUT_MS,
    () => this.end(new Error(`PostgreSQL did not answer within ${TIMEOUT_MS} ms`)),
    BACKGROUND_RUNTIME,
  );

  constructor(open: OpenConnection, attempt: number) {
    this.connection = open(
      {
        lost: (error) => this.end(error),
        notified: (payload, channel) => outsideTrace(() => this.notified(payload, channel)),
      },
      attempt,
    );
  }

  watchNotifications(notified: (payload: string, channel: string) => void): void {
    this.notified = notified;
  }

  get ended(): AbortSignal {
    return this.ending.signal;
  }

  async connect(): Promise<void> {
    const announced = await this.answer(() => this.connection.connect());
    const [[pid] = []] = await this.query('select pg_backend_pid() as pid');
    this.isPooled = String(pid) !== String(announced);
    // Behind a pooler, the settings would stay on a connection that serves the application next.
    if (this.isPooled) return;
    await this.query(SETTINGS).catch(ignoreRefusal);
    this.keepsPlans = (await this.query(PLANNING).catch(ignoreRefusal)) !== undefined;
  }

  async query(sql: string, values: readonly string[] = [], isPrepared = false): Promise<readonly Row[]> {
    const { text, name } = isPrepared && this.keepsPlans ? this.prepare(sql) : { text: this.addTag(sql) };
    return rowsOf(await this.answer(() => this.connection.query(text, values, name)));
  }

  end(reason: unknown = new Error('the connection was closed')): void {
    if (this.ended.aborted) return;
    this.ending.abort(reason);
    for (const reject of this.pending) reject(reason);
    this.connection.destroy();
  }

  private addTag(sql: string): string {
    return `${TAG}${this.id} */ ${sql}`;
  }

  private prepare(sql: string): { readonly text: string; readonly name: string } {
    const statement = this.prepared.get(sql) ?? {
      text: this.addTag(sql),
      name: `nest_cluster_${hash('sha1', sql)}`,
    };
    this.prepared.set(sql, statement);
    return statement;
  }

  private async answer<Answer>(request: () => PromiseLike<Answer>): Promise<Answer> {
    if (this.pending.size === 0) this.watchdog.begin();
    let fail = (_reason: unknown): void => undefined;
    try {
      this.ended.throwIfAborted();
      return await new Promise((resolve, reject) => {
        this.pending.add((fail = reject));
        withoutNewTrace(() => void request().then(resolve, reject));
      });
    } catch (error) {
      if (!isConnectionError(error)) throw explained(error);
      this.end(error);
      throw explained(this.ended.reason);
    } finally {
      this.pending.delete(fail);
      if (this.pending.size > 0) this.watchdog.begin();
      else this.watchdog.end();
    }
  }
}
