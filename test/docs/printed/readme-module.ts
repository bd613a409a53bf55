import { Injectable, Module } from '@nestjs/common';
import { ClusterCron, ClusterModule, LeaderOnly, NodeUpEvent, OnNodeUp } from '@nest-cluster/core';

@Injectable()
export class Shop {
  @ClusterCron('0 2 * * *', { name: 'invoices' }) // on one replica, also after a crash or a deploy
  sendInvoices(): void {
    console.log('sending the invoices');
  }

  @OnNodeUp()
  @LeaderOnly() // each replica gets the event, and only the leader acts on it
  welcome({ node }: NodeUpEvent): void {
    console.log(`${node.name} has joined`);
  }
}

@Module({
  // Without a database, pass gossip(), dns(…) or kubernetes(…).
  imports: [ClusterModule.forRoot({ engine: 'postgres://localhost/shop', schedules: 'indexed' })],
  providers: [Shop],
})
export class AppModule {}
