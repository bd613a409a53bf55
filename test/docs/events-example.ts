import { Injectable, Logger } from '@nestjs/common';
import { Cluster, NodeDownEvent, NodeUpEvent, OnNodeDown, OnNodeUp } from '@nest-cluster/core';
import { Pager } from './services.js';

@Injectable()
export class Alerts {
  constructor(
    private readonly cluster: Cluster,
    private readonly pager: Pager,
  ) {}

  @OnNodeUp() // a starting node also gets this for each node that is already running
  nodeUp({ node }: NodeUpEvent): void {
    Logger.log(`${node.name} is up`);
  }

  @OnNodeDown()
  async nodeDown({ node, reason }: NodeDownEvent): Promise<void> {
    await this.pager.alert(`${node.name} ${reason}: ${this.cluster.size.current} nodes are up`);
  }
}
