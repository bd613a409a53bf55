// A node that calls the server at API_URL as fast as a rate limit and three permits allow.
import 'reflect-metadata';
import { get } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterLeadership,
  ClusterLocks,
  ClusterModule,
  ClusterRateLimiter,
} from '@nest-cluster/core';

const module = { module: class App {}, imports: [ClusterModule.forRoot({ waitForQuorum: 'leader' })] };
const app = await NestFactory.createApplicationContext(module, { logger: ['error'] });
let isStopping = false;
process.once('SIGTERM', () => (isStopping = true));
process.once('disconnect', () => process.exit(0));
app.enableShutdownHooks();

const request = (path) =>
  new Promise((resolve, reject) =>
    get(process.env.API_URL + path, (response) => response.resume().once('end', resolve)).once(
      'error',
      reject,
    ),
  );

async function repeat(call) {
  for (;;) {
    if (isStopping) return;
    await call().catch((error) => request(`/failed/${error.code}`).then(() => sleep(100)));
  }
}

// The first request loads code, which would delay it.
await request('/started');
for (let lane = 0; lane < 2; lane++) {
  void repeat(() =>
    app
      .get(ClusterRateLimiter)
      .take('api', { limit: 10, intervalMs: 1_000 })
      .then(() => request(`/paced/${Date.now()}`)),
  );
  void repeat(() => app.get(ClusterLocks).run('export', () => request('/export'), { permits: 3 }));
}

const acts = {
  isGreen: () => app.get(Cluster).state === 'green',
  isLeader: () => app.get(ClusterLeadership).isLeader(),
};
process.on('message', ({ id, act }) => process.send({ id, result: acts[act]() }));
