/** What the requests of users and operators do. */
import { promisify } from 'node:util';
import {
  ClusterBus,
  ClusterCrons,
  ClusterLeadership,
  ClusterLocks,
  ClusterStore,
  LeaderOnly,
  OnClusterMessage,
  type ClusterMessage,
} from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { Inject, Injectable } from '@nestjs/common';
import type { Call, Note, Verb } from '../story/notes.js';
import { expressionOf } from './jobs.js';
import type { Surroundings } from './surroundings.js';

export const WORLD = Symbol('world');
const WEEK_MS = 7 * 86_400_000;

@Injectable()
export class Shop implements Record<Verb, (call: Call) => unknown> {
  private usedSessions: ClusterSessions | undefined;

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly store: ClusterStore,
    private readonly crons: ClusterCrons,
    private readonly locks: ClusterLocks,
    private readonly bus: ClusterBus,
    private readonly leadership: ClusterLeadership,
  ) {}

  onApplicationBootstrap(): void {
    const since = this.world.now();
    // It rejects if the process stops first.
    this.store
      .whenReady()
      .then(() => this.readStore('ready', since))
      .catch(() => undefined);
  }

  count(): Promise<unknown> {
    return this.store.update<number>('count', (count = 0) => count + 1);
  }

  async set({ key }: Call): Promise<void> {
    await this.store.set(key, true);
  }

  delete({ key }: Call): Promise<unknown> {
    return this.store.delete(key);
  }

  login({ key }: Call): Promise<unknown> {
    return promisify((done: (error?: unknown) => void) =>
      this.sessions.set(key, { cookie: { originalMaxAge: WEEK_MS } }, done),
    )();
  }

  logout({ key }: Call): Promise<unknown> {
    return promisify((done: (error?: unknown) => void) => this.sessions.destroy(key, done))();
  }

  async visit({ key }: Call): Promise<boolean> {
    return Boolean(await promisify<unknown>((done) => this.sessions.get(key, done))());
  }

  deposit({ key }: Call): Promise<void> {
    const { note, now, sleep, random, story } = this.world;
    return this.locks.run('wallet', async ({ signal, token }) => {
      const give = (): void => note({ type: 'gave', right: 'wallet', token });
      signal.throwIfAborted();
      note({ type: 'took', right: 'wallet', token });
      signal.addEventListener('abort', give);
      try {
        await this.readStore('locked', now());
        await sleep(story.setup.runMs * random() ** 4);
        signal.throwIfAborted();
        await this.store.set(key, true);
        signal.throwIfAborted();
      } finally {
        signal.removeEventListener('abort', give);
        if (!signal.aborted) give();
      }
    });
  }

  publish({ id }: Call): unknown {
    return this.bus.publish('news', id);
  }

  @OnClusterMessage('news')
  hear({ body: id }: ClusterMessage<number>): void {
    this.world.note({ type: 'heard', id });
  }

  @LeaderOnly({ forward: true })
  async forward({ id }: Call): Promise<void> {
    this.world.note({ type: 'served', id });
  }

  schedule({ id, key, dueAt }: Call): Promise<void> {
    return this.crons.schedule('timer', { name: key, at: dueAt, data: id });
  }

  cancel({ key }: Call): Promise<unknown> {
    return this.crons.cancel('timer', key);
  }

  /** As when a subscription is renewed: the ticks stay, and the end moves. */
  declare({ dueAt }: Call): Promise<void> {
    const cron = expressionOf(this.world.story.setup.periodMs);
    return this.crons.schedule('digest', { name: 'ada', cron, endAt: dueAt + WEEK_MS });
  }

  startPoll({ dueAt }: Call): Promise<unknown> {
    return this.crons.schedule('poll', { name: 'inbox', at: dueAt }, { if: 'absent' });
  }

  pause(): Promise<void> {
    return this.crons.pause(`report${this.world.code.renames}`);
  }

  resume(): Promise<void> {
    return this.crons.resume(`report${this.world.code.renames}`);
  }

  stepDown(): unknown {
    return this.leadership.stepDown();
  }

  /** Does what the warnings ask of an operator: it cancels schedules that have failed for good, and jobs whose method is gone. */
  async tidy(): Promise<void> {
    for (const handler of ['timer', 'poll'])
      for (const { name, next, running } of await this.crons.listSchedules({ handler, failing: true }))
        if (next === null && running === null) await this.crons.cancel(handler, name);
    for (const { name, nodes } of this.crons.list())
      if (name.startsWith('Cleanup') && nodes.length === 0) await this.crons.cancel(name);
  }

  audit(): Promise<void> {
    return this.readStore('audit', this.world.now());
  }

  private get sessions(): ClusterSessions {
    return (this.usedSessions ??= new ClusterSessions(this.store));
  }

  private async readStore(when: Note<'saw'>['when'], since: number): Promise<void> {
    const keys = [...this.store.keys()];
    const count = (await this.store.get<number>('count')) ?? 0;
    this.world.note({ type: 'saw', when, since, count, keys });
  }
}
