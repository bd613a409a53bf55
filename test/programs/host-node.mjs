// A node without HTTP, for hosts that the test cannot reach by network. Sends its events to the parent as {
// at, type, node, … }, and its log as lines.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterEvents, ClusterModule } from '@nest-cluster/core';

class HostModule {}
Module({ imports: [ClusterModule.forRoot()] })(HostModule);

const app = await NestFactory.create(HostModule, { logger: ['log', 'warn', 'error'] });
app.enableShutdownHooks();
process.once('disconnect', () => void app.close().finally(() => process.exit(0)));
app.get(ClusterEvents).subscribe('*', (event) => {
  const node = event.node?.name ?? event.leader?.name ?? null;
  const { type, reason, state } = event;
  process.send?.({ at: Date.now(), type, node, reason, state, address: event.node?.address });
});
await app.init();
const { name, address } = app.get(Cluster).self;
process.send?.({ at: Date.now(), type: 'started', node: name, address });
