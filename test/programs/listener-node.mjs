// A node with a slow leader-only listener, for which some values are harmful. It also runs on the last release. All nodes append what they
// do to the file JOURNAL.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Inject, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  Cluster,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnHandlerFailed,
  OnStoreDeleted,
  OnStoreWritten,
} from '@nest-cluster/core';

const { JOURNAL, CLUSTER_NODE_NAME: node } = process.env;
const [CALL_MS, BLOCK_MS] = [1_500, 12_000];

const note = (deed, key, value) =>
  appendFileSync(JOURNAL, `${JSON.stringify({ node, deed, key, value, at: Date.now() })}\n`);

class Search {
  constructor(store) {
    this.store = store;
  }

  async index({ key, value = 'gone' }) {
    note('begin', key, value);
    if (value === 'kill') process.kill(process.pid, 'SIGKILL');
    if (value === 'block') {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, BLOCK_MS);
      await this.store.set('result', key);
    }
    if (this.store.peek('isSlow')) await setTimeout(CALL_MS);
    note('end', key, value);
  }

  alert({ error }) {
    note('failed', undefined, error.message);
  }
}

function decorate(name, ...decorators) {
  const method = Object.getOwnPropertyDescriptor(Search.prototype, name);
  Object.defineProperty(Search.prototype, name, Reflect.decorate(decorators, Search.prototype, name, method));
}
decorate('index', OnStoreWritten('item:*'), OnStoreDeleted('item:*'), LeaderOnly());
decorate('alert', OnHandlerFailed());
Inject(ClusterStore)(Search, undefined, 0);

class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Search] })(App);

let app;
const acts = {
  isReady: () => app.get(Cluster).state === 'green' && app.get(ClusterStore).ready,
  isLeader: () => app.get(ClusterLeadership).isLeader(),
  async write(changes) {
    const store = app.get(ClusterStore);
    for (const [key, value] of changes) await (value === 'gone' ? store.delete(key) : store.set(key, value));
  },
};
process.once('disconnect', () => process.exit(0));
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});

const log = (line) => note('log', undefined, String(line));
app = await NestFactory.createApplicationContext(App, { logger: { log() {}, warn: log, error: log } });
app.enableShutdownHooks();
