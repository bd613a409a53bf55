/**
 * Behind a load balancer, each request of a page reaches another node, and each node has its own view and history. The page therefore names
 * one node in `X-Cluster-Viewpoint`, and the others fetch that node's answer. If it gives none, they answer for themselves.
 */
import { Inject, Injectable } from '@nestjs/common';
import type { HttpRequest } from '../http/http.js';
import { NodeRpc } from './node-rpc.js';

export type ViewReader<View> = (request: HttpRequest, detail?: unknown) => Promise<View>;

@Injectable()
export class Viewpoint {
  constructor(@Inject(NodeRpc) private readonly rpc: NodeRpc) {}

  /** `read` must return no stored values, because it does not learn the caller's token. */
  shareView<View>(what: string, read: (detail: unknown) => View | Promise<View>): ViewReader<View> {
    this.rpc.on(what, read);
    return async ({ headers: { 'x-cluster-viewpoint': wanted } }, detail) => {
      const node =
        wanted &&
        this.rpc
          .listPeers()
          .find(({ name, status }) => status === 'up' && encodeURIComponent(name) === wanted);
      return node
        ? (this.rpc.ask(node.name, what, detail) as Promise<View>).catch(() => read(detail))
        : read(detail);
    };
  }
}
