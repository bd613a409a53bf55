/** Connects the bus with the decorated methods of the application, and with the life of its node. */
import { Inject, Injectable } from '@nestjs/common';
import { EphemeralEntries } from '../../planes/index.js';
import { HandlerExplorer } from '../events/handler.explorer.js';
import { ClusterLeadership } from '../leadership/cluster-leadership.js';
import type { Leadership } from '../leadership/leadership.js';
import { LocalNode } from '../node/local-node.js';
import { OWN_BUS } from '../tokens.js';
import { RUNNING_BUSES, type ClusterBus } from './cluster-bus.js';
import { topicHandler } from './topic-handler.js';

@Injectable()
export class BusLifecycle {
  constructor(
    @Inject(OWN_BUS) bus: ClusterBus,
    @Inject(ClusterLeadership) leadership: Leadership,
    @Inject(EphemeralEntries) entries: EphemeralEntries,
    @Inject(HandlerExplorer) explorer: HandlerExplorer,
    @Inject(LocalNode) node: LocalNode,
  ) {
    explorer.register('message', (subscription, label, handle) =>
      bus.handlers.add(topicHandler(subscription, leadership, label, handle)),
    );
    explorer.inspect({ instance: (instance) => RUNNING_BUSES.own(bus, instance) });
    node.register('requests', {
      machine: entries,
      bound: () => RUNNING_BUSES.set(bus, true),
      closed: () => RUNNING_BUSES.set(bus, false),
    });
  }
}
