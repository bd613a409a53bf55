/** Runs the conformance suites with one NATS server, or with a cluster of them. */
import { randomUUID } from 'node:crypto';
import { connect, type NatsConnection } from '@nats-io/transport-node';
import { registerLease, type LeadershipProvider } from '@nest-cluster/core';
import { natsStore } from '@nest-cluster/nats';
import { natsLeaseServer, natsRegistry } from '@nest-cluster/nats/internal';
import {
  contactRegistryConformance,
  leadershipConformance,
  leaseServerConformance,
  storeConformance,
} from '@nest-cluster/testing';
import { addressOf } from './nats-server.js';
import { suspension, type ServerProcess } from './server-process.js';
import { leaseMsFor, releaseFirstLease } from './first-lease.js';

type Servers = () => readonly ServerProcess[];

const addresses = (servers: Servers) => ({ servers: servers().map(addressOf) });

export function natsConformance(servers: Servers): void {
  const outage = suspension(servers);

  leaseServerConformance('NATS', () => {
    // Requests may take a quarter of a lease, and many are sent at the same time.
    const options = { ...addresses(servers), leaseMs: 20_000 };
    const cluster = randomUUID();
    return { connect: () => natsLeaseServer(options, {}, cluster) };
  });

  leadershipConformance('NATS', async (test) => {
    const [cluster, leaseMs] = [randomUUID(), leaseMsFor(test)];
    await releaseFirstLease(natsLeaseServer(addresses(servers), {}, cluster));
    const connections = new Map<LeadershipProvider, NatsConnection>();
    return {
      candidate: async () => {
        const connection = await connect(addresses(servers));
        const options = { connection, leaseMs };
        const provider = registerLease('nats-lease', () => natsLeaseServer(options, {}, cluster));
        connections.set(provider, connection);
        return provider;
      },
      leaseMs,
      cut: async (provider) => await connections.get(provider)?.close(),
      outage,
      close: async () => {
        for (const connection of connections.values()) await connection.close();
      },
    };
  });

  contactRegistryConformance('nats', () => {
    const prefix = randomUUID();
    return { connect: (cluster) => natsRegistry(addresses(servers), `${prefix} ${cluster}`), outage };
  });
}

export function natsStoreConformance(servers: Servers): void {
  storeConformance('nats', () => {
    const cluster = randomUUID();
    return {
      store: { name: 'nats', connectStore: () => natsStore(addresses(servers)).connectStore(cluster) },
      outage: suspension(servers),
    };
  });
}
