// A node with two handlers, controlled like store-node.mjs. Successes are appended to the file JOURNAL.
// With CLUSTER_MANAGEMENT_TOKEN it serves the dashboard. HANDLERS names further handlers.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCrons, ClusterModule, ClusterStore, OnClusterSchedule } from '@nest-cluster/core';

const { JOURNAL, HANDLERS, CLUSTER_MANAGEMENT_TOKEN } = process.env;
const begun = new Set();

class Mails {
  /** `data` has what the first attempts do: `hang`, or the text of an error. */
  async send({ name, attempt, data = [], signal }) {
    const step = data[attempt - 1];
    begun.add(name);
    await pause(step === 'hang' ? 3_600_000 : 20, undefined, { signal });
    if (step) throw new Error(step);
    if (JOURNAL) appendFileSync(JOURNAL, `${name}\n`);
  }
}
const descriptor = Object.getOwnPropertyDescriptor(Mails.prototype, 'send');
OnClusterSchedule('export', { concurrency: 2, keepRunsMs: 0 })(Mails.prototype, 'send', descriptor);
OnClusterSchedule('remind', { attempts: 3, backoffMs: 10, runOn: 'any' })(
  Mails.prototype,
  'send',
  descriptor,
);
for (const [at, handler] of (HANDLERS?.split(',') ?? []).entries()) {
  const options = { attempts: 1 + (at % 2), backoffMs: '1h', concurrency: 4, runOn: 'any' };
  OnClusterSchedule(handler, options)(Mails.prototype, 'send', descriptor);
}

const imports = [ClusterModule.forRoot()];
if (CLUSTER_MANAGEMENT_TOKEN)
  imports.push((await import('@nest-cluster/management')).ClusterManagementModule.forRoot());
const app = await NestFactory.create(
  { module: class App {}, imports, providers: [Mails] },
  { logger: false },
);
await app.listen(0, '127.0.0.1');
process.once('disconnect', () => process.exit(0));

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: app.get(ClusterStore).ready }),
  url: () => app.getUrl(),
  close: () => app.close(),
  hasBegun: (name) => begun.has(name),
  crons: (call, ...args) => app.get(ClusterCrons)[call](...args),
};
process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result) => process.send({ id, result: result ?? null }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
