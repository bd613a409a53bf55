/**
 * Leadership by a key in etcd.
 *
 * Failures: while etcd has no quorum, the leader leads until its lease expires, and no other node can take over.
 * This is logged once per change.
 */
import {
  registerLease,
  type Environment,
  type LeadershipProvider,
  type LeaseServer,
  type WithDurations,
} from '@nest-cluster/core';
import { ConcurrencyLimit } from '@nest-cluster/core/engine';
import { leaseTiming } from '@nest-cluster/core/engine';
import { Gateway, type EtcdAccess } from '../api/gateway.js';
import { folderOf } from '../api/keys.js';
import { resolveLease, type EtcdLeaseOptions } from '../settings.js';
import { electionKeys } from './etcd-elections.js';
import { EtcdRegister } from './etcd-register.js';

/**
 * The node that holds a lease in etcd leads. Works with any strategy. Missing options come from
 * `CLUSTER_ETCD_*`. Invalid options stop the start of the node with `CLUSTER_OPTIONS_INVALID`.
 */
export function etcdLease(options: WithDurations<EtcdLeaseOptions> = {}): LeadershipProvider {
  return registerLease('etcd-lease', (cluster) => etcdLeaseServer(options, process.env, cluster));
}

/** The leases of a cluster. Throws `CLUSTER_OPTIONS_INVALID`. */
export function etcdLeaseServer(
  options: WithDurations<EtcdLeaseOptions>,
  env: Environment,
  cluster: string,
): LeaseServer {
  const { connection, prefix, leaseMs } = resolveLease(options, env);
  const gateway = new Gateway(connection, leaseTiming(leaseMs).requestTimeoutMs);
  return leasesIn(gateway, folderOf(prefix, cluster), leaseMs);
}

export function leasesIn(gateway: EtcdAccess, folder: string, leaseMs: number): LeaseServer {
  // Each watch begins with a request. Those of the elections take turns, so that the cluster's lease never waits behind them all (L17).
  const lane = new ConcurrencyLimit(1);
  const named: EtcdAccess = {
    call: (path, body, signal, timeoutMs) =>
      lane.run(() => gateway.call(path, body, signal, timeoutMs), signal),
    callOnce: (path, body, signal) => gateway.callOnce(path, body, signal),
    watch: (request, silenceMs, signal) => gateway.watch(request, silenceMs, signal),
  };
  return {
    leaseMs,
    register: (election) => {
      const key = election === undefined ? 'leader' : `elections/${election}`;
      return new EtcdRegister(election === undefined ? gateway : named, folder + key, leaseMs);
    },
    elections: electionKeys(gateway, `${folder}elections/`),
  };
}
