/**
 * Sends a request to the node of a key (B4). Repeats it at the next node only after a refusal, because then it
 * has not run.
 */
import { ClusterError, ownerOf, type Incarnation } from '@nest-cluster/protocol';
import type { MessageBus } from '../channels/bus/message-bus.js';
import type { TakePart } from '../channels/bus/stream-reader.js';
import type { Runtime } from '../support/runtime.js';

/** Interval at which a node that is still starting is asked again, in milliseconds. */
const STARTING_MS = 50;

export interface KeyAsk {
  readonly key: string;
  readonly topic: string;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly take?: TakePart | undefined;
}

/**
 * Rejects with `CLUSTER_NO_HANDLER` if no live node handles the topic. A node that shuts down withdraws its
 * topics, and refuses requests of nodes that do not know it yet.
 */
export async function requestByKey(
  bus: () => MessageBus,
  { key, topic, timeoutMs, signal, take }: KeyAsk,
  body: unknown,
  runtime: Runtime,
): Promise<unknown> {
  const deadline = runtime.mono() + timeoutMs;
  const refused = new Set<Incarnation>();
  let refusal = new ClusterError('CLUSTER_NO_HANDLER', `no live node has @OnClusterMessage('${topic}')`);
  for (;;) {
    const able = bus()
      .whoAnswers(topic)
      .filter(({ incarnation }) => !refused.has(incarnation));
    const nodes = bus().fittest(able);
    const owner = ownerOf(
      key,
      nodes.map(({ name }) => name),
    );
    const to = nodes.find(({ name }) => name === owner);
    const left = deadline - runtime.mono();
    if (to === undefined || left <= 0) throw refusal;
    const isStarting = bus().isStarting(to);
    try {
      return await bus().request({ to, topic, timeoutMs: left, signal, take }, body, { by: 'key', key });
    } catch (error) {
      if (!(error instanceof ClusterError) || error.code !== 'CLUSTER_NO_HANDLER') throw error;
      refusal = error;
      if (isStarting) await new Promise<void>((resolve) => runtime.after(STARTING_MS, resolve));
      else refused.add(to.incarnation);
    }
  }
}
