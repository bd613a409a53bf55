// A node that tells whether it leads, and ends without a shutdown when it is asked to.
import 'reflect-metadata';
import { writeSync } from 'node:fs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterEvents, ClusterLeadership, ClusterModule } from '@nest-cluster/core';

class App {}
Module({ imports: [ClusterModule.forRoot(JSON.parse(process.env.OPTIONS ?? '{}'))] })(App);
const app = await NestFactory.createApplicationContext(App, { logger: false });
const [cluster, leadership] = [app.get(Cluster), app.get(ClusterLeadership)];
const reasons = [];
app.get(ClusterEvents).subscribe('nodeDown', ({ reason }) => void reasons.push(reason));

const ENDINGS = {
  exit: () => process.exit(1),
  reject: () => void Promise.reject(new Error('a bug')),
  throw: () => {
    throw new Error('a bug');
  },
};

process.on('disconnect', () => process.exit());
process.on('message', ({ id, act }) => {
  if (act === 'state')
    return process.send({
      id,
      result: { leads: leadership.isLeader(), size: cluster.size.current, state: cluster.state, reasons },
    });
  // This listener runs after the will.
  process.on('exit', () => writeSync(1, `leads: ${leadership.isLeader()}`));
  ENDINGS[act]();
});
