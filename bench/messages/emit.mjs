// What `emit()` of EventEmitter2 costs with and without `@OnEveryNode()`, in a mesh of three processes on this machine.
// Run `npm run build`, and then `node bench/messages/emit.mjs`.
import 'reflect-metadata';
import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { EventEmitter2, EventEmitterModule, OnEvent } from '@nestjs/event-emitter';
import { ClusterBus, ClusterModule, OnClusterMessage, OnEveryNode } from '@nest-cluster/core';
import { freePort } from '../../scripts/free-port.ts';

const ROUNDS = 41;

class Changed {
  constructor(rows) {
    this.rows = Array.from({ length: rows }, (_, id) => ({ id, name: 'x'.repeat(70), isOn: true }));
  }
}

/** Each size with its event, and the number of events in a round. */
const SIZES = { '100 bytes': [new Changed(1), 500], '100 kB': [new Changed(1_000), 5] };

async function startNode(isMarked) {
  let heard = 0;
  class Listeners {
    shared() {
      heard++;
    }
    local() {}
    count() {
      return heard;
    }
  }
  const decorate = (name, ...decorators) =>
    Reflect.decorate(
      decorators,
      Listeners.prototype,
      name,
      Object.getOwnPropertyDescriptor(Listeners.prototype, name),
    );
  decorate('shared', OnEvent('shared'), ...(isMarked ? [OnEveryNode()] : []));
  decorate('local', OnEvent('local'));
  decorate('count', OnClusterMessage('count'));
  class App {}
  const imports = [ClusterModule.forRoot({ waitForQuorum: 'leader' }), EventEmitterModule.forRoot()];
  Module({ imports, providers: [Listeners] })(App);
  return NestFactory.createApplicationContext(App, { logger: false });
}

/** The medians in microseconds: of the call, and of the processor time of this process until all nodes have the events. */
async function timeEmit(app, name, event, count) {
  const [emitter, bus] = [app.get(EventEmitter2), app.get(ClusterBus)];
  const [calls, totals] = [[], []];
  let answers;
  for (let round = 0; round < ROUNDS; round++) {
    const [usage, since] = [process.cpuUsage(), performance.now()];
    for (let index = 0; index < count; index++) emitter.emit(name, event);
    calls.push(((performance.now() - since) * 1_000) / count);
    ({ answers } = await bus.ask('count'));
    const { user, system } = process.cpuUsage(usage);
    totals.push((user + system) / count);
  }
  const median = (values) => values.sort((one, other) => one - other)[ROUNDS >> 1].toFixed(1);
  return `${median(calls)} µs in emit(), ${median(totals)} µs of processor time; heard: ${answers.map(({ answer }) => answer).join()}`;
}

const [role, marks] = process.argv.slice(2);
if (role === undefined) {
  for (const mark of ['plain', 'marked']) {
    const env = {
      CLUSTER_STRATEGY: 'gossip',
      CLUSTER_SECRET: randomUUID(),
      CLUSTER_BIND: '127.0.0.1',
      CLUSTER_GOSSIP_INTERFACE: '127.0.0.1',
      CLUSTER_GOSSIP_PORT: String(await freePort()),
      CLUSTER_SIZE: '3',
    };
    const nodes = ['sender', 'receiver', 'receiver'].map((each) =>
      fork(process.argv[1], [each, mark], { env }),
    );
    await once(nodes[0], 'exit');
    for (const node of nodes) node.kill('SIGKILL');
  }
} else {
  process.once('disconnect', () => process.exit());
  const app = await startNode(marks === 'marked');
  if (role === 'sender') {
    while (app.get(ClusterBus).handlersOf('count').length < 3) await sleep(100);
    await sleep(2_000);
    const cases =
      marks === 'marked'
        ? { local: 'another event has one', shared: 'with a listener' }
        : { shared: 'without a listener' };
    for (const [name, title] of Object.entries(cases))
      for (const [size, [event, count]] of Object.entries(SIZES))
        console.log(`${title}, ${size}: ${await timeEmit(app, name, event, count)}`);
    process.exit();
  }
}
