// A node with one client of a GraphQL subscription, controlled by its parent like store-node.mjs.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { ClusterBus, ClusterModule } from '@nest-cluster/core';
import { ClusterPubSub } from '@nest-cluster/graphql';
import { buildSchema, parse, subscribe } from 'graphql';

class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [ClusterPubSub] })(App);

const app = await NestFactory.createApplicationContext(App, { logger: ['error'] });
process.once('disconnect', () => process.exit(0));
const pubSub = app.get(ClusterPubSub);

const comments = await subscribe({
  schema: buildSchema('type Query { comments: Int } type Subscription { commentAdded: String }'),
  document: parse('subscription { commentAdded }'),
  rootValue: { commentAdded: () => pubSub.asyncIterableIterator('commentAdded') },
});
const heard = [];
const listen = async () => {
  for await (const { data } of comments) heard.push(data.commentAdded);
};
void listen();

const acts = {
  nodes: () => app.get(ClusterBus).handlersOf('graphql').length,
  comment: (text) => pubSub.publish('commentAdded', { commentAdded: text }),
  heard: () => heard,
};

process.on('message', async ({ id, act, args }) =>
  process.send({ id, result: (await acts[act](...args)) ?? null }),
);
