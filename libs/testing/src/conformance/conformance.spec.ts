import { Logger } from '@nestjs/common';
import { registerLease, type LeadershipProvider } from '@nest-cluster/core';
import { contactRegistryConformance } from './contact-registry-conformance.js';
import { useFakeTimers } from './fake-timers.fixture.js';
import { leadershipConformance } from './leadership-conformance.js';
import { leaseServerConformance } from './lease-server-conformance.js';
import { MemoryDirectory } from './memory-directory.js';
import { MemoryCandidate, MemoryElection } from './memory-election.js';
import { MemoryLeaseServer } from './memory-lease-server.js';
import { MemoryRegistry } from './memory-registry.js';
import { strategyConformance } from './strategy-conformance.js';

useFakeTimers();
beforeAll(() => Logger.overrideLogger(false));
afterAll(() => Logger.overrideLogger(['log', 'warn', 'error']));

strategyConformance('memory', () => {
  const directory = new MemoryDirectory();
  directory.add('other', '10.0.0.7:45893');
  return {
    strategy: directory.strategy(),
    expected: ['10.0.0.7:45893'],
    outage: {
      begin: () => void (directory.isAvailable = false),
      end: () => void (directory.isAvailable = true),
    },
  };
});

contactRegistryConformance('memory', () => {
  const registries = new Map<string, MemoryRegistry>();
  const connect = (cluster: string) => {
    const registry = registries.get(cluster) ?? new MemoryRegistry();
    registries.set(cluster, registry);
    return registry;
  };
  const setAvailable = (isAvailable: boolean) => {
    for (const registry of registries.values()) registry.isAvailable = isAvailable;
  };
  return { connect, outage: { begin: () => setAvailable(false), end: () => setAvailable(true) } };
});

leadershipConformance('memory', () => {
  // The lease is longer than the pauses of a busy machine, so a healthy leader keeps it.
  const election = new MemoryElection(1_000);
  return {
    candidate: () => election.candidate(),
    leaseMs: election.leaseMs,
    cut: (candidate) => {
      if (candidate instanceof MemoryCandidate) candidate.isCut = true;
    },
    close: () => election.close(),
  };
});

leaseServerConformance('memory', () => {
  const server = new MemoryLeaseServer();
  return { connect: () => server, cutReplica: () => server.cutReplica() };
});

leadershipConformance('registerLease', ({ waitsForExpiry }) => {
  const server = new MemoryLeaseServer(waitsForExpiry ? 1_000 : 10_000);
  server.register().replace({ base: null, era: server.era, holder: null, token: 1, durationMs: 1 });
  const cut = new Set<LeadershipProvider>();
  return {
    leaseMs: server.leaseMs,
    candidate: () => {
      const candidate: LeadershipProvider = registerLease('memory', () => ({
        leaseMs: server.leaseMs,
        register: (election) => {
          const register = server.register(election);
          const unlessCut = <Result>(call: () => Promise<Result>): Promise<Result> =>
            cut.has(candidate) ? new Promise<never>(() => undefined) : call();
          return {
            subject: register.subject,
            read: () => unlessCut(() => register.read()),
            write: (change) => unlessCut(() => register.write(change)),
            watch: (changed, signal) =>
              register.watch((lease) => {
                if (!cut.has(candidate)) changed(lease);
              }, signal),
          };
        },
      }));
      return candidate;
    },
    cut: (candidate) => void cut.add(candidate),
    outage: {
      begin: () => void (server.isAvailable = false),
      end: () => void (server.isAvailable = true),
    },
    cutReplica: () => server.cutReplica(),
  };
});
