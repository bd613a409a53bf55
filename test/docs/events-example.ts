import { Injectable } from '@nestjs/common';
import { Cluster, NodeDownEvent, OnNodeDown } from '@nest-cluster/core';
import { Pager } from './services.js';

@Injectable()
export class Alerts {
  constructor(
    private readonly cluster: Cluster,
    private readonly pager: Pager,
  ) {}

  @OnNodeDown()
  async nodeDown({ node, reason }: NodeDownEvent): Promise<void> {
    await this.pager.alert(`${node.name} ${reason}: ${this.cluster.size.current} nodes are up`);
  }
}
