/** Meshes that give all three tasks to an engine, like the one with PostgreSQL in `docs/deploy/engines.md`. */
export const OTHER_MESHES: readonly string[] = [
  `import { ClusterModule } from '@nest-cluster/core';
import { redis, redisLease, redisStore } from '@nest-cluster/redis';
import { createClient } from 'redis';

const client = createClient({ url: process.env['REDIS_URL'] }); // or one of ioredis

export const cluster = ClusterModule.forRoot(redis({ client }), {
  leadership: redisLease({ client }),
  store: redisStore({ client }),
});
`,
  `import { ClusterModule } from '@nest-cluster/core';
import { nats, natsLease, natsStore } from '@nest-cluster/nats';
import { connect } from '@nats-io/transport-node';

const connection = await connect({
  servers: process.env['NATS_URL'],
  maxReconnectAttempts: -1,
  ignoreAuthErrorAbort: true,
  pingInterval: 2_000,
});

export const cluster = ClusterModule.forRoot(nats({ connection }), {
  leadership: natsLease({ connection }),
  store: natsStore({ connection }),
});
`,
  `import { ClusterModule } from '@nest-cluster/core';
import { etcd, etcdLease, etcdStore } from '@nest-cluster/etcd';

const endpoints = process.env['ETCD_URLS']?.split(','); // such as http://10.0.0.5:2379

export const cluster = ClusterModule.forRoot(etcd({ endpoints }), {
  leadership: etcdLease({ endpoints }),
  store: etcdStore({ endpoints }),
});
`,
];
