// An application with a plain `ClusterModule.forRoot()`. Its parent calls the functions below by name.
import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterBus,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterStore,
} from '@nest-cluster/core';

const root = { module: class Root {}, imports: [ClusterModule.forRoot()] };
const app = await NestFactory.createApplicationContext(root, { abortOnError: false });
const [cluster, store, bus] = [app.get(Cluster), app.get(ClusterStore), app.get(ClusterBus)];
const heard = [];
bus.handle('news', ({ body }) => void heard.push(body));

const calls = {
  set: (key, value) => store.set(key, value),
  get: (key) => store.get(key),
  count: () => store.update('count', (count = 0) => count + 1),
  lock: () => app.get(ClusterLocks).run('lock', ({ token }) => token, { ttlMs: 1_000 }),
  heard: () => heard,
  voters: () => (cluster.state === 'green' ? cluster.voters.list.length : 0),
  leads: () => cluster.self.leader,
  warnings: () => cluster.warnings.map(({ code }) => code),
  close: () => app.close(),
  publishAndClose(body) {
    bus.publish('news', body);
    return app.close();
  },
  leadAfterBreakpoint(ms) {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
    return app.get(ClusterLeadership).runAsLeader(() => 'ran');
  },
};

process.on('disconnect', () => process.exit());
process.on('message', async ([name, ...args]) => {
  try {
    process.send({ result: await calls[name](...args) });
  } catch (error) {
    process.send({ error: `${error.code}: ${error.message}` });
  }
});
