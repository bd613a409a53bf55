/** Tells the control plane that the leader shuts down, so that the youngest voter follows it (L7). Only the data plane carries that news. */
import { Inject, Injectable } from '@nestjs/common';
import type { Incarnation } from '@nest-cluster/protocol';
import { LEAVING_TOPIC } from '../channels/bus/own-topics.js';
import type { ClusterBus } from '../messages/cluster-bus.js';
import type { MainLeadership } from '../leadership/main-leadership.js';
import { OWN_BUS, OWN_LEADERSHIP } from '../node/tokens.js';
import { MeshNode } from './mesh-node.js';

/** Longest wait until the other nodes have the news, in milliseconds. */
const NEWS_MS = 100;

@Injectable()
export class LeaderHandover {
  constructor(
    @Inject(OWN_LEADERSHIP) leadership: MainLeadership,
    @Inject(OWN_BUS) bus: ClusterBus,
    @Inject(MeshNode) node: MeshNode,
  ) {
    const review = (): void => {
      const leader = leadership.leader?.incarnation as Incarnation | undefined;
      if (leader !== undefined && bus.internals.handlers.isNamedBy(leader, LEAVING_TOPIC))
        node.running?.plane.expectHandover?.(leader);
    };
    bus.internals.handlers.watchers.add({ changed: review, removed: () => undefined });
    node.register('handover', {
      // Links keep their order, so a peer that responds knows that this node leaves.
      drain: (timeoutMs) =>
        leadership.hasLease &&
        timeoutMs > 0 &&
        bus.ask(LEAVING_TOPIC, undefined, { timeoutMs: Math.min(timeoutMs, NEWS_MS) }),
    });
  }
}
