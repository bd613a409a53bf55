/** The recipes for the store, sessions and the cache. */
import { ok } from 'node:assert/strict';
import { promisify } from 'node:util';
import { ClusterKeyv } from '@nest-cluster/cache';
import { ClusterBus, ClusterStore, OnClusterMessage, type ClusterMessage } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { Inject, Injectable } from '@nestjs/common';
import { RULE_PREFIX, TICKET_MS, type Call, type DataVerb, type Note } from '../../story/notes.js';
import { WORLD, type Surroundings } from '../surroundings.js';

const WEEK_MS = 7 * 86_400_000;
const STAMP = 'stamp-';

@Injectable()
export class DataCalls implements Record<DataVerb, (call: Call) => unknown> {
  private usedSessions: ClusterSessions | undefined;
  private readonly cache: ClusterKeyv;
  /** The keys as a subscriber knows them. */
  private followed = new Set<string>();

  constructor(
    @Inject(WORLD) private readonly world: Surroundings,
    private readonly store: ClusterStore,
    private readonly bus: ClusterBus,
  ) {
    this.cache = new ClusterKeyv(store);
  }

  onApplicationBootstrap(): void {
    const since = this.world.now();
    // It rejects if the process stops first.
    this.store
      .whenReady()
      .then(() => {
        this.followEntries();
        return this.readStore('ready', since);
      })
      .catch(() => undefined);
  }

  /** The entry lists the calls, so that a refused update cannot hide a doubled one. */
  async count({ id }: Call): Promise<number> {
    const ids = await this.store.update<number[]>('count', (earlier = []) => [...earlier, id]);
    ok(new Set(ids).size === ids.length, 'an update is applied twice');
    return ids.length;
  }

  async set({ key, id }: Call): Promise<void> {
    this.issueTicket(`ticket-${id}`).catch(() => undefined);
    if (id % 2 === 0) this.changeRule(RULE_PREFIX + id).catch(() => undefined);
    await this.store.set(key, true);
  }

  @OnClusterMessage('rule')
  checkRule({ body: { key, since } }: ClusterMessage<{ key: string; since: number }>): void {
    if (this.store.ready && !this.store.has(key)) this.world.note({ type: 'lacked', key, since });
  }

  @OnClusterMessage('ticket')
  checkTickets({ body: cause }: ClusterMessage<string>): void {
    if (this.store.ready) this.world.note({ type: 'checked', cause, keys: [...this.store.keys('ticket-*')] });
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

  /** Like `evict`, it resolves with the value that it has outdated. */
  async fill({ key, id }: Call): Promise<unknown> {
    const old = await this.cache.get(key);
    await this.cache.set(key, id);
    return old;
  }

  async evict({ key }: Call): Promise<unknown> {
    const old = await this.cache.get(key);
    await this.cache.delete(key);
    return old;
  }

  flush(): Promise<void> {
    return this.cache.clear();
  }

  async audit(): Promise<void> {
    const { note, now } = this.world;
    const cached: string[] = [];
    for await (const [, id] of this.cache.iterator<number>()) cached.push(String(id));
    note({ type: 'listed', what: 'cache', items: cached });
    note({ type: 'listed', what: 'followed', items: [...this.followed] });
    await this.readStore('audit', now());
  }

  async readStore(when: Note<'saw'>['when'], since: number): Promise<void> {
    const keys = [...this.store.keys()].filter((key) => /^(set|deposit)-/.test(key));
    const ids = (await this.store.get<number[]>('count')) ?? [];
    this.world.note({ type: 'saw', when, since, count: ids.length, keys });
  }

  readStamps(run: string): void {
    const keys = this.store.ready ? [...this.store.keys(`${STAMP}*`)] : [];
    const stamp = Math.max(0, ...keys.map((key) => Number(key.slice(STAMP.length))));
    this.world.note({ type: 'read', run, stamp });
  }

  writeStamp(run: string): Promise<void> {
    const stamp = this.world.now();
    return this.store.set(STAMP + stamp, true).then(
      () => this.world.note({ type: 'wrote', run, stamp }),
      () => undefined,
    );
  }

  private async issueTicket(key: string): Promise<void> {
    const since = this.world.now();
    await this.store.set(key, true, { ttl: TICKET_MS });
    this.world.note({ type: 'issued', key, since });
    this.bus.publish('ticket', key);
  }

  /** The later writes may share a page of changes with the first, which is then left out. */
  private async changeRule(key: string): Promise<void> {
    const since = this.world.now();
    await this.store.set(key, 1);
    this.bus.publish('rule', { key, since });
    await this.store.set(`reason-${key}`, true);
    await this.store.set(key, 2);
  }

  private get sessions(): ClusterSessions {
    return (this.usedSessions ??= new ClusterSessions(this.store));
  }

  private followEntries(): void {
    if (!this.world.story.recipes.includes('entries')) return;
    this.followed = new Set(this.store.keys('set-*'));
    const written = new Set<string>();
    this.store.subscribe('set-*', (event) => {
      if (event.type === 'storeWritten') {
        if (written.has(event.key)) this.world.note({ type: 'echoed', key: event.key });
        for (const keys of [written, this.followed]) keys.add(event.key);
      } else if (event.type === 'storeDeleted')
        for (const keys of [written, this.followed]) keys.delete(event.key);
    });
  }
}
