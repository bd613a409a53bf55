import { Injectable } from '@nestjs/common';
import { Cluster, LeaderOnly } from '@nest-cluster/core';

@Injectable()
export class Broker {
  constructor(private readonly cluster: Cluster) {}

  // #region printed
  // Only the leader is connected to the exchange, but a controller on any node can call this method.
  @LeaderOnly({ forward: true })
  async buy(symbol: string): Promise<string> {
    return `${this.cluster.self.name} has bought ${symbol}`;
  }
  // #endregion
}
