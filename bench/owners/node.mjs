// A node that owns ids. Its handler only notes when it begins, and its routed method and its route only answer.
import 'reflect-metadata';
import { createServer } from 'node:http';
import { once } from 'node:events';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnElectionAcquired,
} from '@nest-cluster/core';
import { serve } from '../load.mjs';

/** All processes of one machine share this clock. */
const now = () => Number(process.hrtime.bigint() / 1_000n) / 1_000;
/** When each term that still lasts has begun, by its election. */
const held = new Map();
let terms = 0;

class Accounts {
  async connect({ election, signal }) {
    terms++;
    held.set(election, now());
    await once(signal, 'abort');
    held.delete(election);
  }
  async send(_name, text) {
    return text;
  }
}
for (const [name, decorator] of [
  ['connect', OnElectionAcquired('account:*')],
  ['send', LeaderOnly((election) => election, { forward: true })],
]) {
  const method = Object.getOwnPropertyDescriptor(Accounts.prototype, name);
  Object.defineProperty(
    Accounts.prototype,
    name,
    Reflect.decorate([decorator], Accounts.prototype, name, method),
  );
}

class BenchModule {}
Module({ imports: [ClusterModule.forRoot()], providers: [Accounts] })(BenchModule);
const app = await NestFactory.createApplicationContext(BenchModule, { logger: ['error'] });
const [leadership, accounts] = [app.get(ClusterLeadership), app.get(Accounts)];
const server = createServer((request, response) => request.pipe(response)).listen(0, '127.0.0.1');
await once(server, 'listening');

async function timeCalls(count, call) {
  const times = [];
  for (let at = 0; at < count; at++) {
    const since = now();
    await call();
    times.push(now() - since);
  }
  return times;
}

serve({
  isReady: () => app.get(ClusterStore).ready && leadership.leader !== null,
  count: () => ({ held: held.size, terms }),
  listHeld: () => [...held],
  findStart: (name) => held.get(name),
  open: async (names) => {
    const since = now();
    await Promise.all(names.map((name) => leadership.openElection(name)));
    return since;
  },
  now,
  call: ({ name, count }) => timeCalls(count, () => accounts.send(name, 'hello')),
  request: ({ port, count }) =>
    timeCalls(count, async () =>
      (await fetch(`http://127.0.0.1:${port}`, { method: 'POST', body: 'hello' })).text(),
    ),
  close: () => app.close(),
});
process.once('disconnect', () => process.exit(0));
process.send({ port: server.address().port });
