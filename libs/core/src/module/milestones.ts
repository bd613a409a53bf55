/** Tells the gate of the start which milestones this node has reached in its cluster (N15). */
import { Inject, Injectable } from '@nestjs/common';
import type { Cluster } from '../membership/cluster.js';
import type { EventDispatcher } from '../node/events/event-dispatcher.js';
import { LocalNode } from '../node/local-node.js';
import { StoreAccess } from '../store/store-access.js';
import { OWN_CLUSTER, OWN_EVENTS } from '../node/tokens.js';

@Injectable()
export class Milestones {
  constructor(
    @Inject(LocalNode) node: LocalNode,
    @Inject(OWN_CLUSTER) cluster: Cluster,
    @Inject(StoreAccess) store: StoreAccess,
    @Inject(OWN_EVENTS) events: EventDispatcher,
  ) {
    const { gate } = node;
    // These are remembered, because a later outage must not make calls wait again.
    let [hasPeers, hasRecords] = [false, false];
    gate.define(
      'peers',
      () => (hasPeers ||= cluster.state !== 'red' && (store.isReady || cluster.hasJoined)),
    );
    gate.define('records', () => (hasRecords ||= cluster.hasJoined) && store.isReady);
    gate.define('leader', () => cluster.leader !== null);
    const review = (): void => {
      gate.has('peers');
      gate.has('records');
      gate.review();
    };
    node.register('milestones', { left: () => (hasPeers = false), event: review, viewed: review, review });
    for (const type of ['leaderChanged', 'stateChanged', 'storeReady'] as const)
      events.subscribe(type, review, 'the milestones of the start');
  }
}
