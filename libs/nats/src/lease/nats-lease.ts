/**
 * Leadership by a message in a stream of NATS.
 *
 * Failures: while NATS does not respond, the leader leads until its lease expires, and no other node can take over.
 * This is logged once per change.
 */
import {
  registerLease,
  type Environment,
  type LeadershipProvider,
  type LeaseServer,
  type WithDurations,
} from '@nest-cluster/core';
import { leaseTiming } from '@nest-cluster/core/engine';
import { resolveLease, type NatsLeaseOptions } from '../settings.js';
import { ClusterStream } from '../stream/cluster-stream.js';
import { NatsClient } from '../stream/nats-client.js';
import { guaranteeOf, limitsOf } from '../stream/stream-storage.js';
import { leaseSubject, textOf } from '../stream/subjects.js';
import { NatsRegister } from './nats-register.js';

/**
 * The node that holds a lease in NATS leads. Works with any strategy. Needs JetStream. Missing options come from
 * `CLUSTER_NATS_*`. Invalid options stop the start of the node with `CLUSTER_OPTIONS_INVALID`.
 */
export function natsLease(options: WithDurations<NatsLeaseOptions> = {}): LeadershipProvider {
  return registerLease('nats-lease', (cluster) => natsLeaseServer(options, process.env, cluster));
}

/** The leases of a cluster. Throws `CLUSTER_OPTIONS_INVALID`. */
export function natsLeaseServer(
  options: WithDurations<NatsLeaseOptions>,
  env: Environment,
  cluster: string,
): LeaseServer {
  const settings = resolveLease(options, env);
  const client = new NatsClient(settings, leaseTiming(settings.leaseMs).requestTimeoutMs);
  const stream = new ClusterStream(client, settings.replicas);
  return Object.assign(leasesIn(stream, settings.leaseMs, cluster), { close: () => client.close() });
}

export function leasesIn(stream: ClusterStream, leaseMs: number, cluster: string): LeaseServer {
  return {
    leaseMs,
    get guarantee() {
      return guaranteeOf(stream.storage);
    },
    get limits() {
      return limitsOf(stream.storage, 'two nodes may lead for up to one lease', 'the leases');
    },
    register: (election) => new NatsRegister(stream, cluster, election),
    elections: {
      async list(limit) {
        const start = `${leaseSubject(cluster)}.`;
        const subjects = await stream.listSubjects(`${start}*`);
        return subjects.slice(0, limit).flatMap((subject) => textOf(subject.slice(start.length)) ?? []);
      },
      remove: (election, { version }) => stream.remove(leaseSubject(cluster, election), version),
    },
  };
}
