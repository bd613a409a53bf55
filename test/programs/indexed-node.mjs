// A node with many schedules, controlled like store-node.mjs. Runs are appended to the file JOURNAL.
// With CLUSTER_MANAGEMENT_TOKEN it serves the REST API and the metrics.
import 'reflect-metadata';
import { openSync, writeSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, OnClusterSchedule } from '@nest-cluster/core';

const LANES = 250;
const journal = openSync(process.env.JOURNAL, 'a');
class Mails {
  send({ name }) {
    if (name === 'refused') throw new Error('the mail was refused');
    writeSync(journal, `${name}\n`);
  }
}
const descriptor = Object.getOwnPropertyDescriptor(Mails.prototype, 'send');
OnClusterSchedule('mail', { concurrency: 100 })(Mails.prototype, 'send', descriptor);
class App {}
const servesHttp = process.env.CLUSTER_MANAGEMENT_TOKEN !== undefined;
const imports = [ClusterModule.forRoot()];
if (servesHttp)
  imports.push(
    (await import('@nest-cluster/management')).ClusterManagementModule.forRoot(),
    (await import('@willsoto/nestjs-prometheus')).PrometheusModule.register(),
    (await import('@nest-cluster/prometheus')).ClusterMetricsModule.forRoot(),
  );
Module({ imports, providers: [Mails] })(App);

const app = await NestFactory[servesHttp ? 'create' : 'createApplicationContext'](App, { logger: false });
app.enableShutdownHooks();
if (servesHttp) await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));
const [cluster, crons] = [app.get(Cluster), app.get(ClusterCrons)];

const acts = {
  state: () => ({ state: cluster.state, ready: true }),
  leads: () => cluster.self.leader,
  warnings: () => cluster.warnings.map(({ code, message }) => `${code}: ${message}`).join('\n'),
  isIndexed: () => crons.records.index.isActive,
  url: () => app.getUrl(),
  crons: (call, ...args) => crons[call](...args),
  heapBytes() {
    setFlagsFromString('--expose-gc');
    runInNewContext('gc')();
    return process.memoryUsage().heapUsed;
  },
  /** Makes `<prefix>0` and so on, and cancels every tenth. Returns the numbers of those that were cancelled before their run. */
  async make({ prefix, count, leadMs, spreadMs, cancels }) {
    const cancelled = [];
    let next = 0;
    const work = async () => {
      for (let index; (index = next++) < count;) {
        await crons.schedule('mail', {
          name: prefix + index,
          at: Date.now() + leadMs + (index % 100) * (spreadMs / 100),
        });
        if (cancels && index % 10 === 0 && (await crons.cancel('mail', prefix + index)) === 'cancelled')
          cancelled.push(index);
      }
    };
    await Promise.all(Array.from({ length: LANES }, work));
    return cancelled;
  },
  async transact(names, ending) {
    const { default: pg } = await import('pg');
    const transaction = new pg.Client(process.env.CLUSTER_ENGINE);
    await transaction.connect();
    await transaction.query('begin');
    for (const name of names) await crons.schedule('mail', { name, at: Date.now() }, { transaction });
    await transaction.query(ending);
    await transaction.end();
  },
};
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
