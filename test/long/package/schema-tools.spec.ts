/** `docs/deploy/orms.md`: the real tools of ORMs change the schema of an application, and its schedules stay. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { Client } from 'pg';
import { describePostgres, execute, PostgresServer, urlOf } from '../../system/engines/postgres-server.js';
import { run } from '../../support/packing.js';

const ROOT = join(__dirname, '../../..');
const PAGE = readFileSync(join(ROOT, 'docs/deploy/orms.md'), 'utf8');

/** Adds the schedule that its argument names, and prints the names of all. */
const APPLICATION = `import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { ClusterCrons, ClusterModule, ClusterStore, OnClusterSchedule } from '@nest-cluster/core';
class Reminders { remind() {} }
OnClusterSchedule('remind')(Reminders.prototype, 'remind', Object.getOwnPropertyDescriptor(Reminders.prototype, 'remind'));
const imports = [ClusterModule.forRoot({ engine: process.env.DATABASE_URL })];
const app = await NestFactory.createApplicationContext({ module: class App {}, imports, providers: [Reminders] }, { logger: false });
await app.get(ClusterStore).whenReady(60_000);
await app.get(ClusterCrons).schedule('remind', { name: process.argv[2], at: Date.now() + 86_400_000 });
console.log((await app.get(ClusterCrons).listSchedules({})).map(({ name }) => name).join(' '));
await app.close();`;

interface Tool {
  /** The files of an application whose table `orders` has these columns of text. */
  files(columns: readonly string[]): Readonly<Record<string, string>>;
  readonly command: readonly string[];
}

const each = (columns: readonly string[], write: (name: string) => string): string =>
  columns.map(write).join('\n');
const documented = (name: string): string => new RegExp(`\`(${name}: [^\`]+)\``).exec(PAGE)?.[1] ?? 'missing';
/**
 * The native engine of Prisma is a download. The adapter of the other one cannot read the types `name` and `char` of the catalog, and that
 * engine leaves a long timer behind, which would keep the process running.
 */
const PRISMA_CONFIG = `import { PrismaPg } from '@prisma/adapter-pg';
import pg from 'pg';
const { setTimeout: later } = globalThis;
globalThis.setTimeout = (act, ms, ...rest) => (ms > 5_000 ? later(act, ms, ...rest).unref() : later(act, ms, ...rest));
const { addFields } = pg.Result.prototype;
pg.Result.prototype.addFields = function (fields) {
  addFields.call(this, fields.map((field) => ({ ...field, dataTypeID: { 18: 25, 19: 25, 1003: 1009 }[field.dataTypeID] ?? field.dataTypeID })));
};
export default { experimental: { adapter: true }, engine: 'js', schema: 'schema.prisma', migrations: { path: 'migrations' },
  adapter: async () => new PrismaPg({ connectionString: process.env.DATABASE_URL, allowExitOnIdle: true }) };`;
const prisma = (columns: readonly string[]) => ({
  'prisma.config.ts': PRISMA_CONFIG,
  'schema.prisma': `datasource db {\nprovider = "postgresql"\nurl = env("DATABASE_URL")\n}
model orders {\nid Int @id\n${each(columns, (name) => `${name} String?`)}\n}`,
});

const TOOLS: Readonly<Record<string, Tool>> = {
  'prisma migrate deploy': {
    files: (columns) => ({
      ...prisma(columns),
      [`migrations/${columns.length}_change/migration.sql`]: `create table if not exists orders (id int primary key);
        alter table orders add ${columns.at(-1)} text`,
    }),
    command: ['node_modules/prisma/build/index.js', 'migrate', 'deploy'],
  },
  'prisma db push': {
    files: prisma,
    command: ['node_modules/prisma/build/index.js', 'db', 'push', '--accept-data-loss', '--skip-generate'],
  },
  'drizzle-kit push': {
    files: (columns) => ({
      'drizzle.config.ts': `export default { dialect: 'postgresql', schema: 'model.ts', dbCredentials: { url: process.env.DATABASE_URL } };`,
      'model.ts': `import { integer, pgTable, text } from 'drizzle-orm/pg-core';
        export const orders = pgTable('orders', { id: integer().primaryKey(), ${each(columns, (name) => `${name}: text(),`)} });`,
    }),
    command: ['node_modules/drizzle-kit/bin.cjs', 'push', '--force'],
  },
  'the schema update of MikroORM': {
    files: (columns) => ({
      'tool.mjs': `import { EntitySchema, MikroORM } from '@mikro-orm/postgresql';
        const properties = { id: { type: 'number', primary: true }, ${each(columns, (name) => `${name}: { type: 'text' },`)} };
        const orm = await MikroORM.init({ clientUrl: process.env.DATABASE_URL, entities: [new EntitySchema({ name: 'orders', properties })],
          ${documented('schemaGenerator')} });
        await orm.schema.updateSchema();
        await orm.close();`,
    }),
    command: ['tool.mjs'],
  },
  'synchronize of TypeORM': {
    files: (columns) => ({
      'tool.mjs': `import { DataSource, EntitySchema } from 'typeorm';
        const columns = { id: { type: 'int', primary: true }, ${each(columns, (name) => `${name}: { type: 'text' },`)} };
        const source = new DataSource({ type: 'postgres', url: process.env.DATABASE_URL, synchronize: true,
          entities: [new EntitySchema({ name: 'orders', columns })] });
        await (await source.initialize()).destroy();`,
    }),
    command: ['tool.mjs'],
  },
};

describePostgres('an application with an ORM', () => {
  let server: PostgresServer;
  let shop: string;
  let count = 0;

  beforeAll(async () => {
    server = await PostgresServer.start();
    shop = mkdtempSync(join(tmpdir(), 'nest-cluster-orms-'));
    cpSync(join(__dirname, 'schema-tools'), shop, { recursive: true });
    run(shop, 'npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund', '--loglevel=error']);
    for (const name of ['@nest-cluster', '@nestjs'])
      symlinkSync(join(ROOT, 'node_modules', name), join(shop, 'node_modules', name));
    writeFileSync(join(shop, 'main.mjs'), APPLICATION);
  }, 300_000);
  afterAll(async () => {
    await server.close();
    rmSync(shop, { recursive: true, force: true });
  });

  it.each(Object.entries(TOOLS))(
    'keeps its schedules through %s',
    async (_, tool) => {
      const database = `shop_${count++}`;
      await execute(server.port, `create database ${database}`);
      const url = urlOf(server.port).replace(/postgres$/, database);
      // Prisma then uses its engine in WebAssembly, and neither downloads another nor reports its use.
      const unused = {
        PRISMA_SCHEMA_ENGINE_BINARY: process.execPath,
        PRISMA_QUERY_ENGINE_LIBRARY: process.execPath,
      };
      const env = {
        PATH: process.env['PATH'],
        HOME: shop,
        DATABASE_URL: url,
        CHECKPOINT_DISABLE: '1',
        ...unused,
      };
      const node = (...args: readonly string[]): string => {
        const { status, stdout, stderr } = spawnSync(process.execPath, args, {
          cwd: shop,
          env,
          encoding: 'utf8',
          timeout: 60_000,
        });
        if (status !== 0) throw new Error(`${args.join(' ')} failed:\n${stdout}\n${stderr}`);
        return stdout.trim();
      };
      node('main.mjs', 'first');
      for (const columns of [['title'], ['title', 'note']]) {
        for (const [path, text] of Object.entries(tool.files(columns))) {
          mkdirSync(dirname(join(shop, path)), { recursive: true });
          writeFileSync(join(shop, path), text);
        }
        node(...tool.command);
      }
      const client = new Client(url);
      await client.connect();
      const { fields } = await client.query('table orders');
      await client.end();
      expect(fields.map(({ name }) => name)).toEqual(['id', 'title', 'note']);
      expect(node('main.mjs', 'second')).toMatch(/first.*second/);
    },
    300_000,
  );
});
