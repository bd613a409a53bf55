/** The four systems that can keep the cluster's data, for tests that run with each of them. */
import type {
  ClusterEngine,
  ClusterOptions,
  LeadershipProvider,
  StoreEngineSource,
  StrategyDefinition,
} from '@nest-cluster/core';
import { etcd, etcdEngine, etcdLease, etcdStore, type EtcdOptions } from '@nest-cluster/etcd';
import { nats, natsEngine, natsLease, natsStore, type NatsOptions } from '@nest-cluster/nats';
import {
  postgres,
  postgresEngine,
  postgresLease,
  postgresStore,
  type PostgresOptions,
} from '@nest-cluster/postgres';
import { redis, redisEngine, redisLease, redisStore, type RedisOptions } from '@nest-cluster/redis';
import { describeEtcd, ETCD, startEtcd, startEtcdCluster, urlOf as etcdUrl } from './etcd-server.js';
import { describeNats, NATS, startNats, startNatsCluster } from './nats-server.js';
import { describePostgres, isInstalled, PostgresServer, urlOf as postgresUrl } from './postgres-server.js';
import { describeRedis, REDIS_PROGRAM, startRedis } from './redis-server.js';
import { describeWith, type Describe, type ServerProcess } from './server-process.js';

export type EngineServer = Pick<ServerProcess, 'port' | 'kill' | 'start' | 'close'> & {
  signal(signal: 'SIGSTOP' | 'SIGCONT'): void;
};

export interface Engine {
  readonly name: string;
  readonly describe: Describe;
  start(): Promise<EngineServer>;
  /** The value of `CLUSTER_ENGINE`. */
  readonly urlAt: (port: number) => string;
  readonly engineOf: (options: { readonly url: string; readonly leaseMs?: number }) => ClusterEngine;
  /** Three servers that elect a leader among themselves. Undefined if the system has no such mode. */
  readonly startCluster?: () => Promise<readonly EngineServer[]>;
  /** Options of nodes that use these servers for everything. */
  optionsAt(
    ports: readonly number[],
    lease?: { readonly leaseMs: number },
  ): ClusterOptions & { readonly store: StoreEngineSource };
}

/** Makes options that use one system for everything. */
function by<Access>(
  strategy: (access: Access) => StrategyDefinition,
  leadership: (access: Access) => LeadershipProvider,
  store: (access: Access) => StoreEngineSource,
) {
  return (access: Access, lease?: { readonly leaseMs: number }): ReturnType<Engine['optionsAt']> => ({
    strategy: strategy(access),
    leadership: leadership({ ...access, ...lease }),
    store: store(access),
  });
}

export const SHORT_LEASE = { leaseMs: 3_000 };
export const byRedis = by<RedisOptions>(redis, redisLease, redisStore);
export const byPostgres = by<PostgresOptions>(postgres, postgresLease, postgresStore);
export const byEtcd = by<EtcdOptions>(etcd, etcdLease, etcdStore);
export const byNats = by<NatsOptions>(nats, natsLease, natsStore);

export const ENGINES: readonly Engine[] = [
  {
    name: 'Redis',
    describe: describeRedis,
    urlAt: (port) => `redis://127.0.0.1:${port}`,
    engineOf: redisEngine,
    start: () => startRedis('--appendonly', 'yes', '--appendfsync', 'always'),
    optionsAt: ([port], lease) => byRedis({ url: `redis://127.0.0.1:${port}` }, lease),
  },
  {
    name: 'PostgreSQL',
    describe: describePostgres,
    urlAt: postgresUrl,
    engineOf: postgresEngine,
    start: () => PostgresServer.start(),
    optionsAt: ([port = 0], lease) => byPostgres({ url: postgresUrl(port) }, lease),
  },
  {
    name: 'etcd',
    describe: describeEtcd,
    urlAt: (port) => `etcd://127.0.0.1:${port}`,
    engineOf: etcdEngine,
    start: startEtcd,
    startCluster: () => startEtcdCluster(3),
    optionsAt: (ports, lease) => byEtcd({ endpoints: ports.map((port) => etcdUrl({ port })) }, lease),
  },
  {
    name: 'NATS',
    describe: describeNats,
    urlAt: (port) => `nats://127.0.0.1:${port}`,
    engineOf: natsEngine,
    start: startNats,
    startCluster: () => startNatsCluster(3),
    optionsAt: (ports, lease) => byNats({ servers: ports.map((port) => `127.0.0.1:${port}`) }, lease),
  },
];

export function describeEngines(define: (engine: Engine) => void): void {
  for (const engine of ENGINES) engine.describe(engine.name, () => define(engine));
}

/** Jest runs only the tests of one `describe` at once, so tests that mostly wait share this one. */
export const describeAllEngines = describeWith(
  'the four engines',
  [ETCD, NATS, REDIS_PROGRAM, isInstalled].every(Boolean),
);

export function pickEngines(...names: readonly string[]): Engine[] {
  return ENGINES.filter(({ name }) => names.includes(name));
}
