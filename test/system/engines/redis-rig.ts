/** Redis for the conformance suites: each candidate has an address of its own, which a test can break. */
import { randomUUID } from 'node:crypto';
import { Redis } from 'ioredis';
import { createClient } from 'redis';
import type { LeadershipProvider } from '@nest-cluster/core';
import { redisLease, type RedisClient } from '@nest-cluster/redis';
import { laggingReplica, promote } from './redis-server.js';
import { ServiceAddress } from './service-address.js';
import type { ServerProcess } from './server-process.js';

export const LEASE_MS = 2_000;

/** Creates a client as an application does. It connects only if a test uses it. */
export const CLIENTS: Readonly<Record<'ioredis' | 'redis', (port: number) => RedisClient>> = {
  ioredis: (port) => new Redis({ port, lazyConnect: true }),
  redis: (port) => createClient({ socket: { host: '127.0.0.1', port } }),
};

/** The records and entries of one test. */
export class RedisRig {
  /** Separates the tests that use the same server. */
  readonly prefix = randomUUID();
  private readonly addresses = new Map<unknown, ServiceAddress>();
  private readonly replicas: ServerProcess[] = [];

  private port: number;

  constructor(
    private readonly server: ServerProcess,
    private readonly library: keyof typeof CLIENTS,
    readonly leaseMs = LEASE_MS,
  ) {
    this.port = server.port;
  }

  readonly outage = {
    begin: () => this.server.kill(),
    end: () => this.server.start(),
  };

  /** Options for one more node. `key` identifies its address. */
  async options(key: unknown = Symbol('node')): Promise<{ client: RedisClient; prefix: string }> {
    const address = await ServiceAddress.start(this.port);
    this.addresses.set(key, address);
    return { client: CLIENTS[this.library](address.port), prefix: this.prefix };
  }

  async candidate(): Promise<LeadershipProvider> {
    const key = Symbol('candidate');
    const provider = redisLease({ ...(await this.options(key)), leaseMs: this.leaseMs });
    const address = this.addresses.get(key);
    if (address) this.addresses.set(provider, address);
    return provider;
  }

  cut(candidate: LeadershipProvider): void {
    this.addresses.get(candidate)?.leadTo(undefined);
  }

  async cutReplica(): Promise<() => Promise<void>> {
    const replica = await laggingReplica(this.server);
    this.replicas.push(replica);
    return async () => {
      await promote(replica);
      this.port = replica.port;
      for (const address of this.addresses.values()) address.leadTo(replica.port);
    };
  }

  async close(): Promise<void> {
    for (const address of new Set(this.addresses.values())) await address.close();
    for (const replica of this.replicas) await replica.close();
  }
}

/** A candidate of the cluster `shop`. */
export async function join(provider: LeadershipProvider, name = 'a@shop'): Promise<LeadershipProvider> {
  const incarnation = randomUUID().replaceAll('-', '');
  const ignored = (): void => undefined;
  await provider.start(
    { cluster: 'shop', name, incarnation, candidate: true, priority: 0, rank: () => 0 },
    {
      acquired: ignored,
      lost: (token) => provider.workEnded(token),
      leaderChanged: ignored,
    },
  );
  return provider;
}
