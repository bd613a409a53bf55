/** The four systems that can keep the cluster's data, for tests that run with each of them. */
import type { ClusterOptions, StoreEngineSource } from '@nest-cluster/core';
import { etcd, etcdLease, etcdStore } from '@nest-cluster/etcd';
import { nats, natsLease, natsStore } from '@nest-cluster/nats';
import { postgres, postgresLease, postgresStore } from '@nest-cluster/postgres';
import { redis, redisLease, redisStore } from '@nest-cluster/redis';
import { describeEtcd, startEtcd, startEtcdCluster, urlOf as etcdUrl } from './etcd-server.js';
import { describeNats, startNats, startNatsCluster } from './nats-server.js';
import { describePostgres, PostgresServer, urlOf as postgresUrl } from './postgres-server.js';
import { describeRedis, startRedis } from './redis-server.js';
import type { Describe, ServerProcess } from './server-process.js';

export type EngineServer = Pick<ServerProcess, 'port' | 'kill' | 'start' | 'close'> & {
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
};

export interface Engine {
  readonly name: string;
  readonly describe: Describe;
  start(): Promise<EngineServer>;
  /** Three servers that elect a leader among themselves. Undefined if the system has no such mode. */
  readonly startCluster?: () => Promise<readonly EngineServer[]>;
  /** Options of nodes that use these servers for everything. */
  optionsAt(
    ports: readonly number[],
    lease?: { readonly leaseMs: number },
  ): ClusterOptions & { readonly store: StoreEngineSource };
}

const ENGINES: readonly Engine[] = [
  {
    name: 'Redis',
    describe: describeRedis,
    start: () => startRedis('--appendonly', 'yes', '--appendfsync', 'always'),
    optionsAt: ([port], lease) => {
      const options = { url: `redis://127.0.0.1:${port}` };
      return {
        strategy: redis(options),
        leadership: redisLease({ ...options, ...lease }),
        store: redisStore(options),
      };
    },
  },
  {
    name: 'PostgreSQL',
    describe: describePostgres,
    start: () => PostgresServer.start(),
    optionsAt: ([port = 0], lease) => {
      const options = { url: postgresUrl(port) };
      return {
        strategy: postgres(options),
        leadership: postgresLease({ ...options, ...lease }),
        store: postgresStore(options),
      };
    },
  },
  {
    name: 'etcd',
    describe: describeEtcd,
    start: startEtcd,
    startCluster: () => startEtcdCluster(3),
    optionsAt: (ports, lease) => {
      const options = { endpoints: ports.map((port) => etcdUrl({ port })) };
      return {
        strategy: etcd(options),
        leadership: etcdLease({ ...options, ...lease }),
        store: etcdStore(options),
      };
    },
  },
  {
    name: 'NATS',
    describe: describeNats,
    start: startNats,
    startCluster: () => startNatsCluster(3),
    optionsAt: (ports, lease) => {
      const options = { servers: ports.map((port) => `127.0.0.1:${port}`) };
      return {
        strategy: nats(options),
        leadership: natsLease({ ...options, ...lease }),
        store: natsStore(options),
      };
    },
  },
];

export function describeEngines(define: (engine: Engine) => void): void {
  for (const engine of ENGINES) engine.describe(engine.name, () => define(engine));
}
