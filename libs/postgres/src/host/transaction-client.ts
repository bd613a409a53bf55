/** Runs statements in a transaction of any client or ORM. Each is recognised by its methods, so none of them is imported. */
import { ClusterError } from '@nest-cluster/core';
import { isRecord } from '@nest-cluster/core/engine';
import type { Row } from '../client/rows.js';

/** Resolves with what `firstRowOf` takes. */
export type RunStatement = (sql: string, values: readonly string[]) => unknown;

export interface TransactionClient {
  readonly run: RunStatement;
  /** Belongs to one connection. It is never the object itself, which may be a proxy that all requests share. */
  readonly connection?: object | undefined;
}

export function clientOf(transaction: object): TransactionClient {
  const get = (name: string): unknown => Reflect.get(transaction, name);
  const has = (method: string): boolean => typeof get(method) === 'function';
  const call = (method: string, ...args: readonly unknown[]): unknown =>
    Reflect.apply(Reflect.get(transaction, method), transaction, args);
  // Prisma may prepare each statement, so texts that always differ would push those of the application out of its cache.
  if (has('$queryRawUnsafe')) return { run: (sql, values) => call('$queryRawUnsafe', sql, ...values) };
  // Postgres.js.
  if (has('unsafe')) return withLiterals((sql) => call('unsafe', sql, []));
  // MikroORM, and then Knex.
  if (has('getTransactionContext'))
    return withLiterals((sql) => call('execute', sql, []), call('getTransactionContext'));
  if (has('raw')) return withLiterals((sql) => call('raw', sql, []), get('isTransaction') && get('client'));
  // Kysely.
  if (has('executeQuery'))
    return withLiterals(
      (sql) =>
        call('executeQuery', {
          sql,
          parameters: [],
          query: { kind: 'RawNode', sqlFragments: [sql], parameters: [] },
        }),
      get('isTransaction') && has('getExecutor') && call('getExecutor'),
    );
  // Sequelize itself, which may find a transaction in its context, and then one of its transactions.
  if (has('getQueryInterface')) return withLiterals((sql) => call('query', sql));
  const sequelize = get('sequelize');
  const query = isRecord(sequelize) ? sequelize['query'] : undefined;
  if (has('afterCommit') && typeof query === 'function')
    return withLiterals((sql) => Reflect.apply(query, sequelize, [sql, { transaction }]), get('connection'));
  // A client of pg, or a manager or runner of TypeORM.
  if (has('query')) {
    const connection = has('escapeLiteral')
      ? get('connection')
      : (get('queryRunner') ?? get('databaseConnection'));
    return withLiterals((sql) => call('query', sql, []), connection);
  }
  if (typeof transaction === 'function') return withLiterals((sql) => transaction(sql, []) as unknown);
  // Drizzle takes only statements that it has built, so its driver gets them.
  const session = get('session');
  const driver = isRecord(session) ? session['client'] : undefined;
  if (isRecord(driver) || typeof driver === 'function') return clientOf(driver);
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction must be one of pg, postgres, TypeORM, MikroORM, Sequelize, Knex, Prisma, Kysely or Drizzle, or a function (sql, values) => rows',
  );
}

/** Takes rows, `{ rows }` and `[rows, metadata]`. */
export function firstRowOf(result: unknown, columns: number): Row {
  const list: unknown = isRecord(result) ? result['rows'] : result;
  const rows: unknown = Array.isArray(list) && list.length === 2 ? list[0] : list;
  const row: unknown = Array.isArray(rows) ? rows[0] : undefined;
  const values: Row = typeof row === 'object' && row !== null ? Object.values(row) : [];
  if (values.length === columns) return values;
  throw new ClusterError(
    'CLUSTER_OPTIONS_INVALID',
    'transaction returned no rows for a statement that has one; roll it back, and let it resolve with rows, { rows } or [rows, metadata]',
  );
}

/** Values are numbers, base64 and the name of the cluster. Any other character becomes its code, so none can end the literal. */
export function literalOf(text: string): string {
  const escaped = text.replaceAll(
    /[^\w+/= .-]/gu,
    (character) => `\\U${character.codePointAt(0)?.toString(16).padStart(8, '0')}`,
  );
  return `${escaped === text ? '' : 'E'}'${escaped}'`;
}

/** Only a statement without parameters can tell by itself that a transaction without writes is open. */
function withLiterals(send: (sql: string) => unknown, connection?: unknown): TransactionClient {
  return {
    run: (sql, values) =>
      send(sql.replaceAll(/\$(\d)(?=::)/g, (_, place) => literalOf(values[Number(place) - 1] ?? ''))),
    connection: isRecord(connection) || typeof connection === 'function' ? connection : undefined,
  };
}
