/** Accepts an upload of 2 MB and one whose commit fails, and prints what has become of them. */
import 'reflect-metadata';
import { setTimeout } from 'node:timers/promises';
import { ClusterCrons, ClusterModule } from '@nest-cluster/core';
import { NestFactory } from '@nestjs/core';
import { DataSource } from 'typeorm';
import { Contacts, Upload } from './services.js';
import { Uploads } from './versions/uploads.js';

const dataSource = await new DataSource({
  type: 'postgres',
  url: process.argv[2],
  entities: [Upload],
}).initialize();
await dataSource.query(`create table allowed (id text primary key); insert into allowed values ('large');
  create table upload (id text primary key references allowed initially deferred, csv text)`);
const app = await NestFactory.createApplicationContext(
  {
    module: class Root {},
    imports: [
      ClusterModule.forRoot({ engine: Reflect.get(dataSource.driver, 'master'), schedules: 'indexed' }),
    ],
    providers: [Uploads, Contacts, { provide: DataSource, useValue: dataSource }],
  },
  { logger: false, abortOnError: false },
);
const crons = app.get(ClusterCrons);
await crons.pauseHandler('upload');
await app.get(Uploads).accept('large', 'x'.repeat(2_000_000));
await Promise.allSettled([app.get(Uploads).accept('rolled back', 'x')]);
const scheduled = (await crons.listSchedules()).map(({ name }) => name);
// A run without a row is what follows a crash just after the deletion.
await crons.schedule('upload', { name: 'finished', delay: 0 });
await crons.resumeHandler('upload');
while ((await crons.listSchedules({ handler: 'upload', limit: 1 })).length > 0) await setTimeout(50);
const rows = await dataSource.manager.count(Upload);
console.log(JSON.stringify({ scheduled, imported: app.get(Contacts).sizes, rows }));
await app.close();
await dataSource.destroy();
