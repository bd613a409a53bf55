import { Injectable, Module } from '@nestjs/common';
import { ClusterCron, ClusterModule, NodeUpEvent, OnNodeUp } from '@nest-cluster/core';

@Injectable()
export class Shop {
  @ClusterCron('0 2 * * *', { name: 'invoices' }) // on one replica, also after a crash or a deploy
  sendInvoices(): void {
    console.log('sending the invoices');
  }

  @OnNodeUp() // on each replica, also for those that were running before it
  logReplica({ node }: NodeUpEvent): void {
    console.log(`${node.name} is up`);
  }
}

@Module({
  // Without a database, pass gossip(), dns(…) or kubernetes(…).
  imports: [ClusterModule.forRoot({ engine: 'postgres://localhost/shop', schedules: 'indexed' })],
  providers: [Shop],
})
export class AppModule {}
