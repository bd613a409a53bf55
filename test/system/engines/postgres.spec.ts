/** Leadership and discovery by a real PostgreSQL server (L1–L4, L6, L7, D1–D4). */
import { randomUUID } from 'node:crypto';
import { Logger } from '@nestjs/common';
import { registerLease } from '@nest-cluster/core';
import { contactRegistry, leaseServer } from '@nest-cluster/postgres/internal';
import {
  contactRegistryConformance,
  leadershipConformance,
  leaseServerConformance,
  type LeadershipRig,
} from '@nest-cluster/testing';
import { describePostgres, PostgresServer, Proxy } from './postgres-server.js';
import { leaseMsFor, releaseFirstLease } from './first-lease.js';

describePostgres('PostgreSQL', () => {
  let server: PostgresServer;
  let proxy: Proxy;

  beforeAll(async () => {
    Logger.overrideLogger(false);
    server = await PostgresServer.start();
    proxy = new Proxy(server.port);
  });

  afterAll(async () => {
    proxy.close();
    await server.close();
  });

  const leasesOf = async (cluster: string, address: Proxy, leaseMs = 5_000) =>
    leaseServer({ access: await address.url(), schema: 'public', leaseMs }, cluster);
  const outage = { begin: () => server.stop(), end: () => server.start() };

  /** The standby has all writes until now, and takes over without later ones. */
  const cutReplica = async () => {
    const standby = await server.standby();
    await standby.cut();
    return async () => {
      const former = server;
      server = standby;
      await former.close();
      await standby.promote();
      proxy.lead(standby.port);
    };
  };

  leaseServerConformance('PostgreSQL', () => {
    const cluster = randomUUID();
    return { connect: () => leasesOf(cluster, proxy), cutReplica };
  });

  leadershipConformance('PostgreSQL', async (test): Promise<LeadershipRig> => {
    const [cluster, leaseMs] = [randomUUID(), leaseMsFor(test)];
    await releaseFirstLease(await leasesOf(cluster, proxy));
    const proxies = new Map<unknown, Proxy>();
    return {
      leaseMs,
      candidate: () => {
        const own = new Proxy(server.port);
        const provider = registerLease('postgres-lease', () => leasesOf(cluster, own, leaseMs));
        proxies.set(provider, own);
        return provider;
      },
      cut: (candidate) => proxies.get(candidate)?.lead(),
      outage,
      cutReplica: async () => {
        const failOver = await cutReplica();
        return async () => {
          await failOver();
          for (const each of proxies.values()) each.lead(server.port);
        };
      },
      close: () => {
        for (const each of proxies.values()) each.close();
      },
    };
  });

  contactRegistryConformance('postgres', () => {
    const id = randomUUID();
    return {
      connect: async (cluster) =>
        contactRegistry({ access: await proxy.url(), schema: 'public' }, `${id} ${cluster}`),
      outage,
    };
  });
});
