// A node with a leader-only job of every second, a poller and a slow listener. It also runs on the last release.
// All nodes append what they do to the file JOURNAL.
import 'reflect-metadata';
import { appendFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Inject, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import {
  Cluster,
  ClusterCrons,
  ClusterLeadership,
  ClusterModule,
  ClusterStore,
  LeaderOnly,
  OnCronInterrupted,
  OnCronMissed,
  OnLeadershipAcquired,
  OnStoreWritten,
} from '@nest-cluster/core';

const { JOURNAL, CLUSTER_NODE_NAME: node } = process.env;
const [SECOND_MS, POLL_MS, SHIP_MS] = [1_000, 100, 60];
/** The poller of each process throws once, after so many rounds. */
const POLLS = 20;

const note = (deed, value) =>
  appendFileSync(JOURNAL, `${JSON.stringify({ node, deed, value, at: Date.now() })}\n`);
let hangs = false;
let polls = 0;

class Work {
  constructor(leadership, crons) {
    Object.assign(this, { leadership, crons });
  }

  async tick() {
    // A `@Cron()` gets no tick. The status names it, unless the run is stray.
    const job = this.crons.list().find(({ name }) => name === 'Work.tick');
    note('tick', job.running?.scheduledAt);
    if (!hangs) return;
    note('hang');
    await new Promise(() => undefined);
  }

  async poll({ signal }) {
    note('begin');
    try {
      while (++polls !== POLLS) {
        await setTimeout(POLL_MS, undefined, { signal });
        note('poll');
      }
      throw new Error('the feed is down');
    } finally {
      note('end');
    }
  }

  async ship({ key }) {
    await setTimeout(SHIP_MS, undefined, { signal: this.leadership.signal });
    note('ship', key);
  }

  noteMissed({ since, missed, isReplaced }) {
    for (let count = 0; count < missed; count++)
      note(isReplaced ? 'merged' : 'skipped', since + count * SECOND_MS);
  }

  noteInterrupted({ scheduledAt }) {
    note('interrupted', scheduledAt);
  }
}

function decorate(name, ...decorators) {
  const method = Object.getOwnPropertyDescriptor(Work.prototype, name);
  Object.defineProperty(Work.prototype, name, Reflect.decorate(decorators, Work.prototype, name, method));
}
decorate('tick', Cron('* * * * * *'), LeaderOnly());
decorate('poll', OnLeadershipAcquired());
decorate('ship', OnStoreWritten('order:*'), LeaderOnly());
decorate('noteMissed', OnCronMissed());
decorate('noteInterrupted', OnCronInterrupted());
Inject(ClusterLeadership)(Work, undefined, 0);
Inject(ClusterCrons)(Work, undefined, 1);

class App {}
Module({ imports: [ClusterModule.forRoot(), ScheduleModule.forRoot()], providers: [Work] })(App);

let app;
const acts = {
  isReady: () => app.get(Cluster).state === 'green' && app.get(ClusterStore).ready,
  order: (key) => app.get(ClusterStore).set(key, true),
  hang: () => (hangs = true),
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
note('open');
