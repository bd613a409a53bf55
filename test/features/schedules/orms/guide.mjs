// Places two orders with each service of the guide on transactions, and prints the schedules. The commit of each odd order fails.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { ClsPluginTransactional } from '@nestjs-cls/transactional';
import { TransactionalAdapterTypeOrm } from '@nestjs-cls/transactional-adapter-typeorm';
import { ClusterCrons, ClusterModule } from '@nest-cluster/core';
import { PrismaPg } from '@prisma/adapter-pg';
import { PrismaClient } from '@prisma/client';
import { ClsModule } from 'nestjs-cls';
import { DataSource, EntitySchema } from 'typeorm';

const url = process.env.CLUSTER_ENGINE;
const order = new EntitySchema({
  name: 'Order',
  tableName: 'Order',
  columns: { id: { type: Number, primary: true } },
});
const dataSource = await new DataSource({ type: 'postgres', url, entities: [order] }).initialize();
await dataSource.query(`create table paid (id int primary key); insert into paid values (0), (2), (4);
  create table "Order" (id int primary key references paid initially deferred)`);
const providers = [
  { provide: DataSource, useValue: dataSource },
  { provide: PrismaClient, useValue: new PrismaClient({ adapter: new PrismaPg({ connectionString: url }) }) },
];
const adapter = new TransactionalAdapterTypeOrm({ dataSourceToken: DataSource });
const imports = [
  { module: class Database {}, global: true, providers, exports: providers },
  ClsModule.forRoot({ plugins: [new ClsPluginTransactional({ adapter })] }),
  ClusterModule.forRoot({ schedules: 'indexed' }),
];
const services = await Promise.all(
  [0, 1, 2].map(async (at) => (await import(`./dist/orders-${at}.js`)).Orders),
);
const app = await NestFactory.createApplicationContext(
  { module: class App {}, imports, providers: services },
  { logger: ['error'] },
);
for (const [at, service] of services.entries()) {
  await app.get(service).place(2 * at);
  await Promise.allSettled([app.get(service).place(2 * at + 1)]);
}
const names = (await app.get(ClusterCrons).listSchedules()).map(({ name }) => name);
process.stdout.write(JSON.stringify(names), () => process.exit(0));
