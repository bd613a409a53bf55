/**
 * A whole cluster in etcd. A node has two connections for requests, and one for a watch. Locks and sessions are in the folder
 * `unwatched`, which comes after all keys that the nodes follow.
 */
import { setMaxListeners } from 'node:events';
import type { ClusterEngine, EngineConnection, WithDurations } from '@nest-cluster/core';
import { ConcurrencyLimit, EntryPubSub, leaseTiming, withAnySignal } from '@nest-cluster/core/engine';
import type { Message } from './api/exchange.js';
import { Gateway, type EtcdAccess } from './api/gateway.js';
import { folderOf, toBase64 } from './api/keys.js';
import { ownSockets } from './api/post.js';
import { SharedWatch } from './api/shared-watch.js';
import { EtcdRegistry } from './discovery/etcd-registry.js';
import { leasesIn } from './lease/etcd-lease.js';
import { resolveEngine, type EtcdEngineOptions } from './settings.js';
import { EtcdStoreEngine, REQUEST_TIMEOUT_MS, SILENCE_MS } from './store/etcd-store-engine.js';

const REQUESTS_MAX = 2;

/**
 * Runs the whole cluster on etcd. Pass it as the option `engine` if a URL is not enough. Missing options come from
 * `CLUSTER_ETCD_*`. Invalid options stop the start of the node with `CLUSTER_OPTIONS_INVALID`.
 */
export function etcdEngine(options: WithDurations<EtcdEngineOptions> = {}): ClusterEngine {
  return { name: 'etcd', connect: async (cluster) => connectCluster(options, cluster) };
}

function connectCluster(options: WithDurations<EtcdEngineOptions>, cluster: string): EngineConnection {
  const sockets = ownSockets(REQUESTS_MAX + 1);
  const settings = resolveEngine({ ...options, fetch: options.fetch ?? sockets.fetch }, process.env);
  const folder = folderOf(settings.prefix, cluster);
  const closing = new AbortController();
  setMaxListeners(Infinity, closing.signal);
  const accessWithin = shareGateway(
    new Gateway(settings.connection, REQUEST_TIMEOUT_MS),
    folder,
    closing.signal,
  );
  const gateway = accessWithin(REQUEST_TIMEOUT_MS);
  const spaceIn = (path: string, isFollowed = true): EtcdStoreEngine =>
    new EtcdStoreEngine(settings, cluster, { gateway, path, isFollowed, inFlightMax: REQUESTS_MAX });
  const spaces = {
    store: spaceIn(''),
    members: spaceIn('members/'),
    locks: spaceIn('unwatched/locks/', false),
  };
  const pubSub = new EntryPubSub(spaceIn('packets/'));
  return {
    lease: leasesIn(accessWithin(leaseTiming(settings.leaseMs).requestTimeoutMs), folder, settings.leaseMs),
    sessions: new EtcdRegistry(settings, cluster, gateway, 'unwatched/sessions/'),
    pubSub,
    space: (name) => spaces[name],
    async close() {
      pubSub.close();
      closing.abort(new Error('the connection was closed'));
      sockets.close();
    },
  };
}

/** Returns the access for a part whose requests have this timeout. */
function shareGateway(
  gateway: Gateway,
  folder: string,
  closed: AbortSignal,
): (timeoutMs: number) => EtcdAccess {
  const limit = new ConcurrencyLimit(REQUESTS_MAX);
  const inTurn = (
    signal: AbortSignal,
    request: (signal: AbortSignal) => Promise<Message>,
  ): Promise<Message> => withAnySignal([signal, closed], (ended) => limit.run(() => request(ended), ended));
  const keys = { key: toBase64(folder), range_end: toBase64(`${folder}unwatched`) };
  const shared = new SharedWatch((start_revision, signal) => {
    closed.throwIfAborted();
    return gateway.watch({ ...keys, start_revision, fragment: true }, SILENCE_MS, signal);
  });
  return (timeoutMs) => ({
    call: (path, body, signal) => inTurn(signal, (ended) => gateway.call(path, body, ended, timeoutMs)),
    callOnce: (path, body, signal) => inTurn(signal, (ended) => gateway.callOnce(path, body, ended)),
    watch: (request, _silenceMs, signal) => shared.watch(request, signal),
  });
}
