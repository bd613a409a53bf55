// For each client, a function that runs `work` in a transaction, and rolls it back if `work` throws. `pools` are no transactions.
import { MikroORM } from '@mikro-orm/postgresql';
import { PrismaPg } from '@prisma/adapter-pg';
import prisma from '@prisma/client';
import { drizzle as drizzlePg } from 'drizzle-orm/node-postgres';
import { drizzle as drizzlePostgresJs } from 'drizzle-orm/postgres-js';
import knex from 'knex';
import { CamelCasePlugin, Kysely, PostgresDialect } from 'kysely';
import pg from 'pg';
import postgres from 'postgres';
import { Sequelize } from 'sequelize';
import { DataSource } from 'typeorm';

export async function openClients(url) {
  const pool = new pg.Pool({ connectionString: url });
  const typeOrm = await new DataSource({ type: 'postgres', url }).initialize();
  const mikroOrm = await MikroORM.init({ clientUrl: url, discovery: { warnWhenNoEntities: false } });
  const prismaClient = new prisma.PrismaClient({ adapter: new PrismaPg({ connectionString: url }) });
  const kysely = new Kysely({ dialect: new PostgresDialect({ pool }), plugins: [new CamelCasePlugin()] });
  const withPg = async (work) => {
    const client = await pool.connect();
    try {
      await client.query('begin');
      await work(client);
      await client.query('commit');
    } catch (error) {
      await client.query('rollback');
      throw error;
    } finally {
      client.release();
    }
  };
  const sequelize = new Sequelize(url, { logging: false });
  const pools = {
    pg: pool,
    postgres: postgres(url),
    typeOrm,
    manager: typeOrm.manager,
    mikroOrm: mikroOrm.em.fork(),
    knex: knex({ client: 'pg', connection: url }),
    prismaClient,
    kysely,
    drizzle: drizzlePg(pool),
    sequelize,
  };
  const transactions = {
    sequelize: (work) => sequelize.transaction(work),
    'sequelize-function': (work) =>
      sequelize.transaction((transaction) =>
        work((sql, bind) => sequelize.query(sql, { bind, transaction })),
      ),
    'mikro-orm-injected': (work) => mikroOrm.em.transactional(() => work(mikroOrm.em)),
    pg: withPg,
    function: (work) =>
      withPg((client) => work(async (sql, values) => (await client.query(sql, values)).rows)),
    postgres: (work) => postgres(url).begin(work),
    typeorm: (work) => typeOrm.transaction(work),
    'typeorm-runner': (work) => typeOrm.transaction((manager) => work(manager.queryRunner)),
    'mikro-orm': (work) => mikroOrm.em.fork().transactional(work),
    knex: (work) => knex({ client: 'pg', connection: url }).transaction(work),
    prisma: (work) => prismaClient.$transaction(work, { timeout: 60_000, maxWait: 60_000 }),
    kysely: (work) => kysely.transaction().execute(work),
    'drizzle-pg': (work) => drizzlePg(pool).transaction(work),
    'drizzle-postgres': (work) => drizzlePostgresJs(postgres(url)).transaction(work),
  };
  return { pools, transactions };
}
