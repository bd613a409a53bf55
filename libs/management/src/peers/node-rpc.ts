/**
 * Requests to the management of other nodes, over the links between nodes. Without a link to the target, the
 * request goes through another node. A broken link between two nodes thus hides neither of them.
 */
import { Inject, Injectable } from '@nestjs/common';
import { Cluster, ClusterBus, ClusterMessage, OnClusterMessage, type ClusterNode } from '@nest-cluster/core';
import { isRecord, OWN_BUS, OWN_CLUSTER } from '@nest-cluster/core/internal';

const TOPIC = 'nest-cluster:management';
/** The nodes that handle this topic are those with the management module. */
const NEWS_TOPIC = 'nest-cluster:management-news';
/** Maximum number of concurrent requests from one node. A relay waits for the answer of another node. */
const CONCURRENCY = 256;
/** Number of relays that are tried for an unreachable node. */
const RELAYS_MAX = 2;
/** Timeout for one answer, in milliseconds. */
const ANSWER_MS = 1_500;

/** Type and argument of a request. */
export interface RpcRequest {
  readonly what: string;
  readonly detail: unknown;
}

type Answerer = (detail: unknown) => unknown;

@Injectable()
export class NodeRpc {
  private readonly answerers = new Map<string, Answerer>();
  private readonly listeners = new Map<string, (detail: unknown) => void>();

  constructor(
    @Inject(OWN_CLUSTER) private readonly cluster: Cluster,
    @Inject(OWN_BUS) private readonly bus: ClusterBus,
  ) {}

  /**
   * Registers the handler for a type of request. Its exceptions reach the caller as `CLUSTER_HANDLER_FAILED`.
   */
  on(what: string, answerer: Answerer): void {
    this.answerers.set(what, answerer);
  }

  onNews(what: string, listener: (detail: unknown) => void): void {
    this.listeners.set(what, listener);
  }

  /** Tells all other nodes, at most once. A node outside of the cluster tells nobody. */
  publishNews(what: string, detail: unknown): void {
    if (this.listPeers().length > 0) this.bus.publish(NEWS_TOPIC, { what, detail }, { self: false });
  }

  /** The other live nodes that take news, the oldest first. */
  listPeers(): readonly ClusterNode[] {
    if (!this.cluster.isMember) return [];
    const names = new Set(this.bus.handlersOf(NEWS_TOPIC));
    return this.cluster.nodes
      .filter(({ name, self, up }) => !self && up && names.has(name))
      .sort((one, other) => one.startedAt - other.startedAt);
  }

  @OnClusterMessage(NEWS_TOPIC)
  takeNews({ body }: ClusterMessage): void {
    if (isRecord(body)) this.listeners.get(String(body['what']))?.(body['detail']);
  }

  /** Rejects with the codes of `ClusterBus.request`. */
  async ask(name: string, what: string, detail: unknown = null): Promise<unknown> {
    const question: RpcRequest = { what, detail };
    if (this.cluster.node(name)?.seen !== false) return this.call(name, question);
    for (const relay of this.relays(name)) {
      try {
        return await this.call(relay.name, { what: 'relay', detail: { to: name, ...question } });
      } catch {
        // Try the next relay.
      }
    }
    return this.call(name, question);
  }

  private relays(name: string): readonly ClusterNode[] {
    const isRelay = (node: ClusterNode) =>
      !node.self && node.seen && node.status === 'up' && node.name !== name;
    return this.cluster.nodes.filter(isRelay).slice(0, RELAYS_MAX);
  }

  private call(name: string, question: RpcRequest): Promise<unknown> {
    return this.bus.request(name, TOPIC, question, { timeoutMs: ANSWER_MS });
  }

  @OnClusterMessage(TOPIC, { concurrency: CONCURRENCY })
  answer({ body }: ClusterMessage): unknown {
    if (!isRecord(body) || typeof body['what'] !== 'string') throw new Error('this is no question');
    const { what, detail } = body;
    if (what === 'relay') return this.relay(detail);
    const answerer = this.answerers.get(what);
    if (answerer === undefined)
      throw new Error(`this node does not know what ${what} is; is it of another version?`);
    return answerer(detail);
  }

  /** A request is forwarded at most once. */
  private relay(detail: unknown): Promise<unknown> {
    if (!isRecord(detail) || typeof detail['to'] !== 'string' || typeof detail['what'] !== 'string')
      throw new Error('this is no question to hand on');
    if (detail['what'] === 'relay') throw new Error('a question is handed on once');
    return this.call(detail['to'], { what: detail['what'], detail: detail['detail'] });
  }
}
