/** What an engine in memory can say about the object of a real client. It sends no statement, because the object may be a mock. */
import { ClusterError } from '@nest-cluster/core';
import { TextLogger } from '@nest-cluster/core/engine';

export function checkForeign(transaction: object, warns: boolean): void {
  if (isOutside(transaction))
    throw new ClusterError(
      'CLUSTER_OPTIONS_INVALID',
      'transaction is not open, so nothing was written; pass the client or manager of the transaction itself, and not its pool',
    );
  // The logger of Nest's testing module shows only errors.
  if (warns)
    new TextLogger('ClusterCrons').error(
      'an engine in memory cannot follow a real transaction: its calls take effect at once, and stay after a rollback. To test a rollback, pass a MemoryTransaction, or use PostgreSQL as the engine',
    );
}

/** The object is a pool, or knows that it has no open transaction. */
function isOutside(client: unknown): boolean {
  const get = (...path: readonly string[]): unknown =>
    path.reduce((part: unknown, name) => Reflect.get(Object(part), name) as unknown, client);
  const has = (method: string): boolean => typeof get(method) === 'function' && !get(method, 'mock');
  const call = (method: string): unknown => Reflect.apply(Reflect.get(Object(client), method), client, []);
  // Prisma, Postgres.js, MikroORM, and then Knex and Kysely.
  if (has('$queryRawUnsafe')) return has('$connect');
  if (has('unsafe')) return has('begin');
  if (has('getTransactionContext')) return !call('getTransactionContext');
  if (has('withSchema')) return !get('isTransaction');
  // Sequelize may find a transaction in its context.
  if (has('getQueryInterface')) return !get('Sequelize', '_cls');
  if (has('afterCommit')) return Boolean(get('finished'));
  // TypeORM: a data source or a runner, and then a manager. A library for ambient transactions replaces the manager of the data source.
  if (has('createQueryRunner') || has('startTransaction')) return isOutside(get('manager'));
  if (has('getTreeRepository'))
    return !get('queryRunner', 'isTransactionActive') && !get('connection', 'manager', 'queryRunner');
  // Drizzle, and then pg.
  if (has('selectDistinct')) return isOutside(get('session', 'client'));
  return (
    typeof get('totalCount') === 'number' ||
    (has('getTransactionStatus') && call('getTransactionStatus') === 'I')
  );
}
