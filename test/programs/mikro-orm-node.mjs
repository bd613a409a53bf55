// Starts an application with the MikroORM of a folder, and then updates its schema. Prints why the start was refused, and whether the
// tables of the cluster were dropped.
import 'reflect-metadata';
import { createRequire } from 'node:module';
import { NestFactory } from '@nestjs/core';
import { ClusterModule, ClusterStore } from '@nest-cluster/core';
import { postgresEngine } from '@nest-cluster/postgres';
import pg from 'pg';

const { folder, url, schema, options, skips } = JSON.parse(process.argv[2]);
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
const root = {
  module: class Root {},
  imports: [ClusterModule.forRoot({ cluster: 'shop', engine: postgresEngine({ url, schema }) })],
  providers: [
    { provide: 'settings', useValue: Object.defineProperty({}, 'config', { get: outsideOfRequest }) },
    { provide: 'orm', useValue: orm },
  ],
};
let refusal = null;
try {
  const app = await NestFactory.createApplicationContext(root, { logger: false, abortOnError: false });
  await app.get(ClusterStore).whenReady();
  await app.close();
} catch (error) {
  refusal = `${error.code}: ${error.message}`;
}
await (orm.schema.update ?? orm.schema.updateSchema).call(orm.schema);
await orm.close();
const pool = new pg.Pool({ connectionString: url });
const { rowCount } = await pool.query("select from pg_tables where tablename = 'nest_cluster_entries'");
await pool.end();
console.log(JSON.stringify({ refusal, isDropped: rowCount === 0 }));
