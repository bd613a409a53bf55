// A node whose handlers have default options. Runs are appended to the file JOURNAL, and fail while the file JOURNAL.down exists.
// The last release runs this file too. It is controlled like store-node.mjs.
import 'reflect-metadata';
import { appendFileSync, existsSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, OnClusterSchedule } from '@nest-cluster/core';

const { JOURNAL } = process.env;
const note = (line) => appendFileSync(JOURNAL, `${JSON.stringify(line)}\n`);

class Work {
  /** The first four attempts follow each other at once. The fifth waits for `run()`. */
  charge({ name, attempt }) {
    note({ name, attempt });
    if (existsSync(`${JOURNAL}.down`)) throw new Error(name);
  }

  digest({ name, scheduledAt }) {
    note({ name, scheduledAt });
  }

  /** Its first attempt works until its signal aborts, and then returns. */
  async mail({ name, attempt, signal }) {
    note({ name, attempt });
    if (attempt === 1) while (!signal.aborted) await pause(50);
  }
}
const retry = (error, { attempt }) => (error.message === 'retrying' && attempt >= 4 ? '1h' : 0);
for (const [name, options] of [
  ['charge', { retry }],
  ['digest', {}],
  ['mail', {}],
])
  OnClusterSchedule(name, options)(
    Work.prototype,
    name,
    Object.getOwnPropertyDescriptor(Work.prototype, name),
  );

const root = {
  module: class App {},
  imports: [ClusterModule.forRoot({ shutdownTimeoutMs: 4_000 })],
  providers: [Work],
};
const app = await NestFactory.createApplicationContext(root, { logger: false });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));
const [cluster, crons] = [app.get(Cluster), app.get(ClusterCrons)];

const acts = {
  state: () => ({ state: cluster.state, ready: true }),
  leads: () => cluster.self.leader,
  isIndexed: () => crons.records.index.isActive,
  crons: (call, ...args) => crons[call](...args),
  /** Makes the calls without awaiting one before the next. */
  together: (...calls) => Promise.all(calls.map(([call, ...args]) => crons[call](...args))),
};
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});
