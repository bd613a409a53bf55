/** Runs the conformance suites with the servers of one etcd: a single one, or several. */
import { randomUUID } from 'node:crypto';
import type { LeadershipProvider } from '@nest-cluster/core';
import { etcdLease, etcdStore, type EtcdFetch } from '@nest-cluster/etcd';
import { etcdLeaseServer, EtcdRegistry, resolveStore } from '@nest-cluster/etcd/internal';
import {
  contactRegistryConformance,
  leadershipConformance,
  leaseServerConformance,
  storeConformance,
} from '@nest-cluster/testing';
import { createLease } from './etcd-candidate.js';
import { urlOf } from './etcd-server.js';
import { suspension, type ServerProcess } from './server-process.js';
import { leaseMsFor } from './first-lease.js';

type Servers = () => readonly ServerProcess[];

/** Options for a test that shares no key with others. */
const optionsFor = (servers: Servers) => ({ endpoints: servers().map(urlOf), prefix: `/${randomUUID()}` });

export function etcdConformance(servers: Servers): void {
  const outage = suspension(servers);

  leaseServerConformance('etcd', () => {
    // Requests may take a quarter of a lease, and many are sent at the same time.
    const options = { ...optionsFor(servers), leaseMs: 20_000 };
    return { connect: () => etcdLeaseServer(options, {}, 'shop') };
  });

  leadershipConformance('etcd', async (test) => {
    const leaseMs = leaseMsFor(test);
    const options = { ...optionsFor(servers), leaseMs };
    await createLease(options, 'conformance');
    const cuts = new Map<LeadershipProvider, AbortController>();
    return {
      candidate: () => {
        const cut = new AbortController();
        const cuttable: EtcdFetch = (url, request) =>
          fetch(url, { ...request, signal: AbortSignal.any([request.signal, cut.signal]) });
        const provider = etcdLease({ ...options, fetch: cuttable });
        cuts.set(provider, cut);
        return provider;
      },
      leaseMs,
      cut: (provider) => cuts.get(provider)?.abort(),
      outage,
    };
  });

  contactRegistryConformance('etcd', () => {
    const settings = resolveStore(optionsFor(servers), {});
    return { connect: (cluster) => new EtcdRegistry(settings, cluster), outage };
  });
}

export function etcdStoreConformance(servers: Servers): void {
  storeConformance('etcd', () => ({
    store: etcdStore(optionsFor(servers)),
    outage: {
      begin: () => Promise.all(servers().map((server) => server.kill())).then(() => undefined),
      end: () => Promise.all(servers().map((server) => server.start())).then(() => undefined),
    },
  }));
}
