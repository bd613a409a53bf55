import { Injectable } from '@nestjs/common';
import { Cluster, NodeDownEvent, OnNodeDown } from '@nest-cluster/core';

@Injectable()
export class Alerts {
  readonly sent: string[] = [];

  constructor(private readonly cluster: Cluster) {}

  @OnNodeDown()
  nodeDown({ node, reason }: NodeDownEvent): void {
    this.sent.push(`${node.name} ${reason}: ${this.cluster.size.current} nodes are up`);
  }
}
