/** A whole cluster in NATS, on one connection for each node. Messages do not pass through a stream. */
import type { ClusterEngine, EngineConnection, PubSub, WithDurations } from '@nest-cluster/core';
import { messageOf, orAborted, untilAborted, withAnySignal } from '@nest-cluster/core/engine';
import { NatsRegistry } from './discovery/nats-registry.js';
import { leasesIn } from './lease/nats-lease.js';
import { resolveEngine, type NatsEngineOptions } from './settings.js';
import { EntryStream } from './store/entry-stream.js';
import { NatsStoreEngine } from './store/nats-store-engine.js';
import { DELETIONS_KEPT_MS, REQUEST_TIMEOUT_MS } from './store/nats-store.js';
import { ClusterStream } from './stream/cluster-stream.js';
import { NatsClient } from './stream/nats-client.js';
import { withRemedy } from './stream/nats-error.js';
import { STORED } from './stream/stream-setup.js';
import { packetSubject } from './stream/subjects.js';

const TEXT_MAX = 60_000;
/** Time for the server to say that a subject has no subscriber, in milliseconds. */
const NO_LISTENER_MS = 1_000;
/** A list of the locks reads all deletions that NATS still has. No node follows them, so they need only outlast a late write. */
const RELEASES_KEPT_MS = 30_000;

/**
 * Runs the whole cluster on NATS with JetStream. Pass it as the option `engine` if a URL or a connection is not enough. Missing
 * options come from `CLUSTER_NATS_*`. Invalid options stop the start of the node with `CLUSTER_OPTIONS_INVALID`.
 */
export function natsEngine(options: WithDurations<NatsEngineOptions> = {}): ClusterEngine {
  return { name: 'nats', connect: async (cluster) => connectCluster(options, cluster) };
}

function connectCluster(options: WithDurations<NatsEngineOptions>, cluster: string): EngineConnection {
  const settings = resolveEngine(options, process.env);
  const client = new NatsClient(settings, REQUEST_TIMEOUT_MS);
  const stream = new ClusterStream(client, settings.replicas);
  const entries = new EntryStream(client, DELETIONS_KEPT_MS, settings);
  const locks = new EntryStream(client, RELEASES_KEPT_MS, settings);
  // The name of a cluster has no space, so no other cluster has these subjects.
  const spaces = {
    store: new NatsStoreEngine(undefined, entries, cluster),
    members: new NatsStoreEngine(undefined, entries, `${cluster} members`),
    locks: new NatsStoreEngine(undefined, locks, `${cluster} locks`, 'unfollowed'),
  };
  return {
    lease: leasesIn(stream, settings.leaseMs, cluster),
    sessions: new NatsRegistry(undefined, stream, `${cluster} sessions`),
    pubSub: natsPubSub(client, cluster),
    space: (name) => spaces[name],
    // By default, a server writes to its disk every two minutes, so a power failure loses the last locks.
    serverId: () => (locks.storage?.isRemote === false ? client.singleServerId : undefined),
    close: () => client.close(),
  };
}

function natsPubSub(client: NatsClient, cluster: string): PubSub {
  const subjectOf = (channel: string): string => STORED + packetSubject(cluster, channel);
  const listen: PubSub['listen'] = async (channel, heard, signal, began) => {
    const connection = await untilAborted(client.connection(), signal);
    if (connection === undefined) return;
    // The client subscribes again after each reconnect.
    const subscription = connection.subscribe(subjectOf(channel), {
      callback: (error, message) => void (error === null && heard(message.string())),
    });
    try {
      await untilAborted(connection.flush(), signal);
      if (!signal.aborted && !subscription.isClosed()) began();
      const cause = await untilAborted(subscription.closed, signal);
      if (cause instanceof Error) throw new Error(withRemedy(cause.message), { cause });
    } finally {
      subscription.unsubscribe();
    }
  };
  return {
    get textMax() {
      return Math.min(TEXT_MAX, client.payloadBytesMax ?? TEXT_MAX);
    },
    listen: (channel, heard, signal, began) =>
      withAnySignal([signal, client.closed], (ended) => listen(channel, heard, ended, began)),
    async publish(packets, signal) {
      const connection = await orAborted(client.connection(), signal);
      for (const { channel, text } of packets) connection.publish(subjectOf(channel), text);
      await orAborted(connection.flush(), signal);
    },
    async mayHaveListener(channel, signal) {
      const connection = await orAborted(client.connection(), signal);
      // No node answers. The server does at once, if the subject has no subscriber.
      const asked = connection.request(subjectOf(channel), '', { timeout: NO_LISTENER_MS });
      const mayHave = asked.then(
        () => true,
        (error: unknown) => !/no responders/i.test(messageOf(error)),
      );
      return orAborted(mayHave, signal);
    },
  };
}
