/** MikroORM compares all schemas of its database with its entities, and its schema update drops the tables that it does not know. */
import { types } from 'node:util';
import { isRecord, untilAborted } from '@nest-cluster/core/engine';
import type { Database } from '../client/database.js';
import { IDENTITY } from '../client/identity.js';
import type { Schema } from '../client/schema.js';

type Pattern = string | RegExp;

/** What is used of the `Configuration` that a `MikroORM` and its entity managers share. */
interface OrmConfig {
  get(key: 'schema'): string | undefined;
  get(key: 'schemaGenerator'): {
    readonly ignoreSchema?: readonly string[];
    readonly skipTables?: readonly Pattern[];
  };
  getPlatform(): {
    getDefaultSchemaName?(): string | undefined;
    getSchemaHelper(): { getListTablesSQL(): string; readonly getAllTables?: unknown };
  };
  getDriver(): {
    getConnection(): { execute(sql: string): Promise<readonly Readonly<Record<string, unknown>>[]> };
    getMetadata(): { getAll(): Map<unknown, Entity> | Readonly<Record<string, Entity>> };
  };
}

interface Entity {
  readonly schema?: string;
}

/** A schema that knows the tables of the cluster, with a connection of its own. */
export interface OpenSchema {
  readonly database: Pick<Database, 'query'>;
  readonly schema: Pick<Schema, 'choose'>;
  close(): Promise<void> | void;
}

const READ_IDENTITY = `select ${IDENTITY} as identity`;

/** Resolves with the remedy if a MikroORM among the providers would drop the tables. Without one, it opens no connection. */
export async function explainDrop(
  providers: readonly object[],
  open: () => Promise<OpenSchema>,
  signal: AbortSignal,
): Promise<string | undefined> {
  const configs = new Set(providers.map(configOf).filter(isOfPostgres));
  if (configs.size === 0) return undefined;
  const opened = await open();
  try {
    return await untilAborted(askOrms([...configs], opened), signal);
  } finally {
    await opened.close();
  }
}

async function askOrms(
  configs: readonly OrmConfig[],
  { database, schema }: OpenSchema,
): Promise<string | undefined> {
  const { name, isShared } = await schema.choose();
  if (isShared) return undefined;
  const [[identity] = []] = await database.query(READ_IDENTITY);
  // An ORM whose own server is down must not hide another one.
  const config = await findFirst(configs, (each) => wouldDrop(each, name, identity));
  if (config === undefined) return undefined;
  const names = [...(config.get('schemaGenerator').ignoreSchema ?? []), name].map((each) => `'${each}'`);
  return (
    `a schema update or a generated migration of MikroORM would drop the tables of the cluster in the schema ${name}, with all entries and schedules. ` +
    `Add this to the options of MikroORM: schemaGenerator: { ignoreSchema: [${names.join(', ')}] }`
  );
}

/** Resolves as soon as the test holds for one item. Otherwise it rejects if a test has failed. */
function findFirst<Item>(
  items: readonly Item[],
  holds: (item: Item) => Promise<boolean>,
): Promise<Item | undefined> {
  return new Promise((resolve, reject) => {
    const tests = items.map(async (item) => void ((await holds(item)) && resolve(item)));
    Promise.allSettled(tests)
      .then(() => Promise.all(tests))
      .then(() => resolve(undefined), reject);
  });
}

async function wouldDrop(config: OrmConfig, schema: string, identity: unknown): Promise<boolean> {
  const { ignoreSchema = [], skipTables = [] } = config.get('schemaGenerator');
  // An ORM cannot ignore a schema in which it has entities.
  if (ignoreSchema.includes(schema) || listSchemas(config).includes(schema)) return false;
  const connection = config.getDriver().getConnection();
  const [server] = await connection.execute(READ_IDENTITY);
  if (server?.['identity'] !== identity) return false;
  // Its own statement shows what this version sees with the rights of its role.
  const helper = config.getPlatform().getSchemaHelper();
  const tables = await connection.execute(helper.getListTablesSQL());
  // Version 7, which has this method, also matches a name with its schema.
  const prefixes = helper.getAllTables ? ['', `${schema}.`] : [''];
  return tables
    .filter((row) => row['schema_name'] === schema)
    .map((row) => String(row['table_name']))
    .filter((table) => table.startsWith('nest_cluster_'))
    .some(
      (table) => !prefixes.some((prefix) => skipTables.some((pattern) => matches(prefix + table, pattern))),
    );
}

function listSchemas(config: OrmConfig): readonly (string | undefined)[] {
  const all = config.getDriver().getMetadata().getAll();
  const entities = types.isMap(all) ? [...all.values()] : Object.values(all);
  return [config.get('schema'), ...entities.map(({ schema }: Entity) => schema)];
}

function matches(name: string, pattern: Pattern): boolean {
  return typeof pattern === 'string'
    ? name.toLowerCase() === pattern.toLowerCase()
    : name.search(pattern) >= 0;
}

/** Runs no getter and no trap of a proxy, which may throw outside of a request. */
function configOf(provider: object): unknown {
  return types.isProxy(provider) ? undefined : Object.getOwnPropertyDescriptor(provider, 'config')?.value;
}

function isOfPostgres(config: unknown): config is OrmConfig {
  return isConfig(config) && config.getPlatform().getDefaultSchemaName?.() === 'public';
}

function isConfig(value: unknown): value is OrmConfig {
  const methods = ['get', 'getPlatform', 'getDriver', 'getNamingStrategy'];
  return (
    isRecord(value) && !types.isProxy(value) && methods.every((name) => typeof value[name] === 'function')
  );
}
