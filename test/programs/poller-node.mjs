// A node with the poller, the listener and the shipping of the guides, which FOLDER has as JavaScript. It appends what they do to a journal that all
// nodes share, so the order of the lines is that of the deeds.
import 'reflect-metadata';
import { appendFileSync, existsSync } from 'node:fs';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterModule, ClusterStore } from '@nest-cluster/core';
import pg from 'pg';

const { FOLDER, DATABASE, CLAIM, CLUSTER_NODE_NAME: node } = process.env;
const { Poller } = await import(`${FOLDER}/poller-example.js`);
const { Shipping } = await import(`${FOLDER}/shipping-example.js`);
const { ProductSearch } = await import(`${FOLDER}/printed/product-search.js`);
const { Outbox, SearchIndex, Warehouse } = await import(`${FOLDER}/services.js`);

const note = (deed, value) =>
  appendFileSync(`${FOLDER}/journal`, `${JSON.stringify({ node, deed, value })}\n`);
const pool = new pg.Pool({ connectionString: DATABASE }).on('error', () => undefined);

const outbox = {
  async listAfter(cursor, signal) {
    signal.throwIfAborted();
    note('list', cursor);
    if (existsSync(`${FOLDER}/broken`)) throw new Error('the feed is down');
    const { rows } = await pool.query('SELECT id FROM mails WHERE id > $1 ORDER BY id', [cursor]);
    return rows.map(({ id }) => id);
  },
  claim: async (id, token) => (await pool.query(CLAIM, [id, token])).rowCount > 0,
  async sendAndMark(id) {
    note('send', id);
    await pool.query('UPDATE mails SET sent = true WHERE id = $1', [id]);
  },
};

function watchPoller(poller) {
  const poll = poller.poll.bind(poller);
  poller.poll = (event) => {
    note('begin', event.token);
    return poll(event).finally(() => note('end', event.signal.aborted));
  };
}

class App {}
Module({
  imports: [ClusterModule.forRoot()],
  providers: [
    Poller,
    ProductSearch,
    Shipping,
    { provide: SearchIndex, useValue: { put: async (key) => note('index', key) } },
    { provide: Outbox, useValue: outbox },
    { provide: Warehouse, useValue: { shipOnce: async (key) => note('ship', key) } },
    { provide: 'watch', inject: [Poller], useFactory: watchPoller },
  ],
})(App);

let app;
const acts = {
  isReady: () => app.get(Cluster).state === 'green' && app.get(ClusterStore).ready,
  order: (key) =>
    Promise.all([app.get(Shipping).paid(key), app.get(ClusterStore).set(`product:${key}`, true)]),
};
process.once('disconnect', () => process.exit(0));
process.on('message', async ({ id, act, args }) => {
  try {
    process.send({ id, result: (await acts[act](...args)) ?? null });
  } catch (error) {
    process.send({ id, error: { code: error.code, message: error.message } });
  }
});

const log = (line) => note('log', String(line));
app = await NestFactory.createApplicationContext(App, { logger: { log() {}, warn: log, error: log } });
app.enableShutdownHooks();
