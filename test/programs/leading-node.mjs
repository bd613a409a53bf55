// A node that notes its terms, its warnings and the nodes that went down, and forwards calls to the leader.
import 'reflect-metadata';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cluster, ClusterEvents, ClusterLeadership, ClusterModule, LeaderOnly } from '@nest-cluster/core';

const seen = { terms: [], down: [], warnings: [], calls: 0 };
const readClock = () => Number(process.hrtime.bigint() / 1_000n);

class Desk {
  hold() {
    seen.calls++;
    return new Promise(() => undefined);
  }
}
const hold = Object.getOwnPropertyDescriptor(Desk.prototype, 'hold');
const forwarded = Reflect.decorate([LeaderOnly({ forward: true })], Desk.prototype, 'hold', hold);
Object.defineProperty(Desk.prototype, 'hold', forwarded);

class App {}
Module({ imports: [ClusterModule.forRoot()], providers: [Desk] })(App);
const warn = (text) => void seen.warnings.push(String(text));
const app = await NestFactory.createApplicationContext(App, { logger: { log() {}, warn, error: warn } });
app.enableShutdownHooks();
const [cluster, leadership] = [app.get(Cluster), app.get(ClusterLeadership)];
app.get(ClusterEvents).subscribe('nodeDown', ({ node }) => void seen.down.push(node.name));

// The clock is read on both sides of the question, so a noted term lies within the real one.
setInterval(() => {
  const [until, { token, signal }, from] = [readClock(), leadership, readClock()];
  if (token === 0) return;
  if (seen.terms.at(-1)?.token !== token) seen.terms.push({ token, from, signal });
  seen.terms.at(-1).until = until;
}, 5);

const ACTS = {
  state: () => ({
    ...seen,
    terms: seen.terms.map(({ signal, ...term }) => ({ ...term, isAborted: signal.aborted })),
    leads: leadership.isLeader(),
    leader: leadership.leader?.name,
    size: cluster.size.current,
    state: cluster.state,
  }),
  block: (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  forward: () =>
    app
      .get(Desk)
      .hold()
      .catch(({ code }) => ({ code, ...ACTS.state() })),
  exit: () => process.exit(1),
};
process.on('disconnect', () => process.exit());
process.on('message', async ({ id, act, args }) => process.send({ id, result: await ACTS[act](...args) }));
