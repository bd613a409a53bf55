/** The deprecated `Cluster.call` and `Cluster.answer`, as requests over the bus. */
import { ClusterError, type NodeInfo } from '@nest-cluster/protocol';
import { codeOf, messageOf } from '../../ports/unknown-value.js';
import type { ClusterBus } from './cluster-bus.js';

/** Answers a `Cluster.call`. */
export type ClusterAnswer = (body: unknown, from: NodeInfo) => unknown;

/** All other failures had one code. */
const KEPT_CODES: readonly unknown[] = ['CLUSTER_NODE_UNKNOWN', 'CLUSTER_NOT_STARTED'];

export class FormerCalls {
  private readonly ends = new Map<string, () => void>();

  constructor(private readonly bus: ClusterBus) {}

  async call(name: string, topic: string, body: unknown, timeoutMs?: number): Promise<unknown> {
    try {
      return await this.bus.request(name, topic, body, { timeoutMs });
    } catch (cause) {
      if (KEPT_CODES.includes(codeOf(cause))) throw cause;
      throw new ClusterError('CLUSTER_CALL_FAILED', `call failed: ${messageOf(cause)}`, { cause });
    }
  }

  answer(topic: string, answer: ClusterAnswer): void {
    this.ends.get(topic)?.();
    this.ends.set(
      topic,
      this.bus.handle(topic, ({ body, sender }) => answer(body, sender)),
    );
  }
}
