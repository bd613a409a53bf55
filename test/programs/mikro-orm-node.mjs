// Starts an application with the MikroORM of a folder, and updates its schema afterwards or in a hook. Prints why the start was refused,
// and whether the tables of the cluster were dropped.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { postgresEngine, postgresStore } from '@nest-cluster/postgres';
import pg from 'pg';

const { folder, url, schema, options, skips, updatesInHook, isMesh } = JSON.parse(process.argv[2]);
const { MikroORM, EntitySchema } = createRequire(`${folder}/`)('@mikro-orm/postgresql');
const orm = await MikroORM.init({
  clientUrl: url,
  entities: [new EntitySchema({ name: 'Order', properties: { id: { type: 'number', primary: true } } })],
  ...(skips && { schemaGenerator: { skipTables: [new RegExp(skips)] } }),
  ...options,
});
const outsideOfRequest = () => {
  throw new Error('there is no request');
};
const update = () => (orm.schema.update ?? orm.schema.updateSchema).call(orm.schema);
const backend = isMesh
  ? { store: { engine: postgresStore({ url, schema }) } }
  : { engine: postgresEngine({ url, schema }) };
const root = {
  module: class Root {},
  imports: [ClusterModule.forRoot({ cluster: 'shop', ...backend })],
  providers: [
    { provide: 'settings', useValue: Object.defineProperty({}, 'config', { get: outsideOfRequest }) },
    { provide: 'orm', useValue: orm },
    { provide: 'update', useValue: { onModuleInit: () => updatesInHook && update() } },
  ],
};
if (updatesInHook) {
  // An earlier version of the application had no ORM.
  const earlier = await NestFactory.createApplicationContext({ ...root, providers: [] }, { logger: false });
  await earlier.get(ClusterStore).whenReady();
  await earlier.get(ClusterStore).set('price', 7);
  await earlier.close();
}
let refusal = null;
try {
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  await app.get(ClusterStore).whenReady();
  await app.close();
} catch (error) {
  refusal = `${error.code}: ${error.message}`;
}
if (!updatesInHook) await update();
await orm.close();
const pool = new pg.Pool({ connectionString: url });
const { rowCount } = await pool.query("select from pg_tables where tablename = 'nest_cluster_entries'");
// The check may have created the table again, so only an entry shows that it was kept.
const isEmptied =
  updatesInHook &&
  rowCount > 0 &&
  (await pool.query('select from nest_cluster.nest_cluster_entries')).rowCount === 0;
await pool.end();
console.log(JSON.stringify({ refusal, isDropped: rowCount === 0 || isEmptied === true }));
