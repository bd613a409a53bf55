// An API process or a worker of one root module, controlled like store-node.mjs. It also runs on the last release.
// Each completed run appends a line to the file JOURNAL. METHOD names the method of the job, and AHEAD_MS sets the clock ahead.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterCron, ClusterCrons, ClusterModule, OnClusterSchedule } from '@nest-cluster/core';

const { JOURNAL, METHOD = 'send', AHEAD_MS = 0, CLUSTER_NODE_NAME: self } = process.env;
const rightNow = Date.now;
Date.now = () => rightNow() + Number(AHEAD_MS);
const disabled = self.startsWith('api');
class Work {}
function addMethod(name, decorator, value) {
  Object.defineProperty(
    Work.prototype,
    name,
    Reflect.decorate([decorator], Work.prototype, name, { value, configurable: true }),
  );
}
if (METHOD !== '')
  addMethod(METHOD, ClusterCron('* * * * * *', { missed: 'each', disabled }), ({ scheduledAt }) =>
    appendFileSync(JOURNAL, `${scheduledAt}\n`),
  );
for (const [handler, runOn] of [
  ['invoice', 'leader'],
  ['mail', 'any'],
])
  addMethod(handler, OnClusterSchedule(handler, { attempts: 3, runOn, disabled }), async ({ name }) => {
    await pause(100);
    if (name === 'poison') process.kill(process.pid, 'SIGKILL');
    await pause(400);
    appendFileSync(JOURNAL, `${name}\n`);
  });
const root = { module: class App {}, imports: [ClusterModule.forRoot()], providers: [Work] };
const app = await NestFactory.createApplicationContext(root, { logger: false });
app.enableShutdownHooks();
process.once('disconnect', () => process.exit(0));

const acts = {
  state: () => ({ state: app.get(Cluster).state, ready: true }),
  warnings: () =>
    app
      .get(Cluster)
      .warnings.map(({ code, message }) => `${code}: ${message}`)
      .join('\n'),
  crons: (method, ...args) => app.get(ClusterCrons)[method](...args),
};
process.on('message', ({ id, act, args }) =>
  Promise.resolve(acts[act](...args)).then(
    (result = null) => process.send({ id, result }),
    ({ code, message }) => process.send({ id, error: { code, message } }),
  ),
);
