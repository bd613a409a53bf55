// A node whose handler blocks its event loop or waits, and obeys its signal. It is controlled like store-node.mjs.
import 'reflect-metadata';
import { setImmediate as turn, setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import * as core from '@nest-cluster/core';

const seen = { runs: 0, done: 0 };
class Invoices {
  async render({ data: { slices = 0, waitMs = 300, notBefore = 0 }, signal }) {
    seen.runs++;
    if (Date.now() < notBefore) throw new core.PostponeError(new Date(notBefore));
    await pause(20);
    for (let slice = 0; slice < slices; slice++, await turn())
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_000);
    await pause(waitMs, undefined, { signal });
    seen.done++;
  }
}
const decorators = [core.OnClusterSchedule('render', JSON.parse(process.env.OPTIONS ?? '{}'))];
const render = Object.getOwnPropertyDescriptor(Invoices.prototype, 'render');
Object.defineProperty(
  Invoices.prototype,
  'render',
  Reflect.decorate(decorators, Invoices.prototype, 'render', render),
);
const root = { module: class App {}, imports: [core.ClusterModule.forRoot()], providers: [Invoices] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
process.once('disconnect', () => process.exit(0));

const acts = {
  state: () => ({ state: app.get(core.Cluster).state, ready: true }),
  count: (what) => seen[what],
  async make(length, data) {
    const schedules = Array.from({ length }, (_, at) => ({ name: `invoice${at}`, delay: 1_000, data }));
    await app.get(core.ClusterCrons).scheduleMany('render', schedules);
  },
};
process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result = null) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
