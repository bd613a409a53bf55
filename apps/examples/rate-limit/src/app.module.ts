import { Module } from '@nestjs/common';
import { APP_GUARD } from '@nestjs/core';
import { ThrottlerGuard, ThrottlerModule } from '@nestjs/throttler';
import { Cluster, ClusterModule, ClusterStore, gossip } from '@nest-cluster/core';
import { ClusterThrottlerStorage } from '@nest-cluster/throttler';
import { SessionsController } from './sessions.controller.js';

@Module({
  imports: [
    ClusterModule.forRoot(gossip(), { size: 3 }),
    ThrottlerModule.forRootAsync({
      inject: [ClusterStore, Cluster],
      useFactory: (store: ClusterStore, cluster: Cluster) => ({
        throttlers: [{ ttl: 60_000, limit: 100 }],
        // The leader counts, so that no client gets an additional attempt on another node.
        storage: new ClusterThrottlerStorage(store, cluster),
      }),
    }),
  ],
  controllers: [SessionsController],
  providers: [{ provide: APP_GUARD, useClass: ThrottlerGuard }],
})
export class AppModule {}
