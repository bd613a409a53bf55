// Makes and cancels schedules in a transaction of each client in the folder CLIENTS, and prints the names that are left.
// Without CLUSTER_ENGINE, it uses an engine in memory.
import 'reflect-metadata';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { NestFactory } from '@nestjs/core';
import { ClusterCrons, ClusterModule } from '@nest-cluster/core';
import { isolatedCluster } from '@nest-cluster/testing';

const { openClients } = await import(pathToFileURL(join(process.env.CLIENTS, 'transactions.mjs')).href);
const options = { schedules: 'indexed' };
const root = {
  module: class App {},
  imports: [ClusterModule.forRoot(process.env.CLUSTER_ENGINE ? options : isolatedCluster(options))],
};
const crons = (await NestFactory.createApplicationContext(root, { logger: false })).get(ClusterCrons);
const at = Date.now() + 3_600_000;
const rollback = new Error('roll back');
const left = {};
const { pools, transactions } = await openClients(process.env.DATABASE_URL);
for (const [name, transaction] of Object.entries(pools)) {
  const answer = await crons.schedule('pg', { name, at }, { transaction }).then(() => 'made', String);
  if (!answer.includes('is not open')) left[`the pool ${name}`] = answer;
}
for (const [handler, transact] of Object.entries(transactions)) {
  for (const ending of ['commit', 'rollback']) {
    await crons.schedule(handler, { name: `cancelled? ${ending}`, at });
    await transact(async (transaction) => {
      await crons.schedule(handler, { name: `made ${ending}`, at }, { transaction });
      await crons.schedule(handler, { name: `made ${ending}`, at, data: "ż'$1" }, { transaction });
      for (const condition of [undefined, 'absent'])
        await crons.scheduleMany(handler, [{ name: `cancelled? ${ending}`, at, data: 1 }], {
          transaction,
          if: condition,
        });
      await crons.cancel(handler, `cancelled? ${ending}`, { transaction });
      if (ending === 'rollback') throw rollback;
    }).catch((error) => {
      if (error !== rollback) left[`${handler} failed`] = error.message;
    });
  }
  // The rollback overtakes these calls, and the next transaction may get the same connection.
  if (process.env.CLUSTER_ENGINE) {
    let calls;
    await transact((transaction) => {
      calls = [
        ...['a', 'b', 'made commit'].map((name) => crons.schedule(handler, { name, at }, { transaction })),
        crons.scheduleMany(handler, [{ name: 'c', at }], { transaction }),
        crons.cancel(handler, 'cancelled? rollback', { transaction }),
      ];
      return Promise.all([...calls, Promise.reject(rollback)]);
    }).catch(() => undefined);
    await transact(() => Promise.allSettled(calls));
  }
  left[handler] = (await crons.listSchedules({ handler })).map(({ name, data = null }) => [name, data]);
}
process.stdout.write(JSON.stringify(left), () => process.exit(0));
