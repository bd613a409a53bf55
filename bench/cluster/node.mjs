// A node that only is a member. Prints the number of members and the leader whenever they change. With BENCH_BARE, it is the same
// application without the cluster.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import './block.mjs';

const isBare = process.env.BENCH_BARE !== undefined;
const { Cluster, ClusterEvents, ClusterModule } = isBare ? {} : await import('@nest-cluster/core');

class BenchModule {}
Module({ imports: isBare ? [] : [ClusterModule.forRoot()] })(BenchModule);

const app = await NestFactory.createApplicationContext(BenchModule, { logger: ['error'] });
app.enableShutdownHooks(['SIGTERM', 'SIGINT']);
process.on('SIGHUP', () => process.exit(1));
console.log('started', Math.round(process.memoryUsage().rss / 1e6));
if (isBare) setInterval(() => undefined, 1e9);
else {
  const cluster = app.get(Cluster);
  const events = app.get(ClusterEvents);
  const tellMembers = () => console.log('members', cluster.size.current);
  const tellLeader = () => console.log('leader', cluster.leader?.name ?? 'none');
  events.subscribe('nodeUp', tellMembers);
  events.subscribe('nodeDown', tellMembers);
  events.subscribe('leaderChanged', tellLeader);
  console.log('name', process.env.CLUSTER_NODE_NAME);
  tellMembers();
  tellLeader();
}
