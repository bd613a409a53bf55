/** Requests to the control loop that wait for a reply, by id. */
import { ClusterError } from '@nest-cluster/protocol';
import type { LoopReport, LoopRequest, LoopRequests } from './loop-messages.js';

const PENDING_MAX = 1_024;

interface Pending {
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: Error) => void;
}

export class LoopCalls {
  private readonly pending = new Map<number, Pending>();
  private lastId = 0;

  /** `send` may throw when the request cannot be cloned. */
  add<Kind extends keyof LoopRequests>(
    kind: Kind,
    argument: LoopRequests[Kind]['argument'],
    send: (request: LoopRequest) => void,
  ): Promise<LoopRequests[Kind]['result']> {
    if (this.pending.size >= PENDING_MAX)
      return Promise.reject(
        new ClusterError('CLUSTER_BUSY', 'too many requests to the control plane are pending'),
      );
    const id = ++this.lastId;
    return new Promise((resolve, reject) => {
      // The reply with this id has the type of this request.
      this.pending.set(id, { resolve: resolve as (result: unknown) => void, reject });
      try {
        send({ type: 'request', id, kind, argument } as LoopRequest);
      } catch (cause) {
        this.pending.delete(id);
        reject(
          new ClusterError('CLUSTER_VALUE_INVALID', 'the request cannot be sent to the control plane', {
            cause,
          }),
        );
      }
    });
  }

  settle(report: Extract<LoopReport, { type: 'reply' | 'refusal' }>): void {
    const pending = this.pending.get(report.id);
    this.pending.delete(report.id);
    if (report.type === 'reply') pending?.resolve(report.result);
    else
      pending?.reject(
        report.code ? new ClusterError(report.code, report.message) : new Error(report.message),
      );
  }

  /** Rejects all pending requests. */
  abandon(error: Error): void {
    const abandoned = [...this.pending.values()];
    this.pending.clear();
    for (const { reject } of abandoned) reject(error);
  }
}
