/** What the node and the adapters need of `Cluster`, beyond the calls of an application. */
import type { Runtime } from '../support/runtime.js';
import type { LocalNode } from './local-node.js';

export class ClusterInternals {
  constructor(
    readonly runtime: Runtime,
    readonly local: LocalNode | undefined,
    private readonly voting:
      { readonly hasJoined: boolean; readonly status: { readonly isStalled: boolean } } | undefined,
  ) {}

  /** This node has joined, and was not without a leader that decides for several seconds. */
  get isLed(): boolean {
    return this.voting?.hasJoined === true && !this.voting.status.isStalled;
  }

  /** The incarnations of the nodes that are still up, but have begun to leave. */
  listLeaving(): ReadonlySet<string> {
    const data = this.local?.running?.data;
    const bus = data?.isMember ? data.bus : undefined;
    return new Set(bus?.nodes().flatMap((node) => (bus.isLeaving(node) ? node.incarnation : [])));
  }
}
