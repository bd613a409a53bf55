import { createServer, type Server } from 'node:http';
import { promisify } from 'node:util';
import { ClusterStore } from '@nest-cluster/core';
import { ClusterSessions } from '@nest-cluster/session';
import { RedisStore } from 'connect-redis';
import session, { type Session, type SessionData, type Store } from 'express-session';
import { createClient } from 'redis';
import request from 'supertest';
import { callOne, compareSteps, mapPair, SEEDS, VALUES, type Pair, type Setup } from './comparison.js';

const HOUR_MS = 3_600_000;
const STORED = [...VALUES, undefined, new Date(7), Buffer.from('bytes'), new Set([1])];
const ADA = { cookie: { originalMaxAge: HOUR_MS }, user: 'ada' } as SessionData;

/** A site on two nodes, and the cookies of its visitors. */
class Site {
  readonly servers: Pair<Server>;
  private readonly cookies = new Map<string, string>();
  private act: (session: Session) => unknown = () => undefined;

  constructor(
    readonly stores: Pair<Store>,
    rolling: boolean,
  ) {
    this.servers = mapPair(stores, (store) => {
      const load = promisify(
        session({ store, secret: 'tea', rolling, resave: rolling, saveUninitialized: false }),
      );
      return createServer((incoming, response) => {
        void load(incoming as never, response as never)
          .then(() => this.act(Reflect.get(incoming, 'session') as Session))
          .then(
            (result) => response.end(JSON.stringify(result)),
            (error: unknown) => response.writeHead(500).end(String(error)),
          );
      }).listen(0, '127.0.0.1');
    });
  }

  async visit(server: Server, visitor: string, act: (session: Session) => unknown): Promise<unknown> {
    this.act = act;
    const response = await request(server)
      .get('/')
      .set('Cookie', this.cookies.get(visitor) ?? '')
      .expect(200);
    const cookie = response.get('Set-Cookie')?.[0]?.split(';')[0];
    if (cookie) this.cookies.set(visitor, cookie);
    return { text: response.text, setsCookie: cookie !== undefined };
  }

  close(): void {
    for (const server of this.servers) server.close();
  }
}

export function compareSessions(setup: Setup): void {
  let sides: Pair<Pair<Store>>;

  beforeEach(async () => {
    const original = new RedisStore({
      client: setup.scope.own(await createClient({ url: setup.url }).connect()),
    });
    sides = [mapPair(setup.apps, (app) => new ClusterSessions(app.get(ClusterStore))), [original, original]];
    for (const [store] of sides) await (store as RedisStore).clear();
  });

  it.each(SEEDS)('serves requests like connect-redis with seed %i', (seed) => {
    const sites = mapPair(sides, (stores) => setup.scope.own(new Site(stores, seed % 2 === 0)));
    return compareSteps(seed, 120, sites, async (site, choose) => {
      const store = choose(site.stores);
      const count: unknown = await (store as RedisStore).length();
      return site.visit(choose(site.servers), choose(['ada', 'bob']), async (own) => {
        const found = JSON.stringify(own, (key, value: unknown) =>
          key === 'cookie' ? Math.round(Number(own.cookie.originalMaxAge) / HOUR_MS) : value,
        );
        const write = () => Reflect.set(own, choose(['user', 'cart']), choose(STORED));
        const result = await callOne(choose, {
          write,
          read: () => true,
          unset: () => Reflect.deleteProperty(own, 'user'),
          remember: () => {
            own.cookie.maxAge = choose([HOUR_MS, 400 * 24 * HOUR_MS, undefined]);
            return Reflect.set(own, 'visits', Number(Reflect.get(own, 'visits') ?? 0) + 1);
          },
          save: async () => {
            write();
            await promisify(own.save.bind(own))();
            return choose([true, false]) ? write() : promisify(own.reload.bind(own))();
          },
          end: () => promisify(own[choose(['destroy', 'regenerate'])].bind(own))().then(() => true),
        });
        return { count, found, result };
      });
    });
  });

  it('lets code that was written for connect-redis await its calls', async () => {
    for (const [one, other] of sides as Pair<Pair<RedisStore>>) {
      await one.set('awaited', ADA);
      expect([await other.get('awaited'), await other.length()]).toEqual([ADA, 1]);
      await one.destroy('awaited');
      expect(await other.get('awaited')).toBeNull();
      await expect(one.set('invalid', { ...ADA, count: 1n } as SessionData)).rejects.toThrow('BigInt');
    }
  });

  it('differs as its guide says', async () => {
    const results = mapPair(sides as Pair<Pair<RedisStore>>, async ([store]) => {
      await store.set('7', ADA);
      const all: unknown = await store.all();
      await store.touch('7', { cookie: { originalMaxAge: 2 * HOUR_MS } } as SessionData);
      const hoursAfterTouch = Number(((await store.get('7')) as SessionData).cookie.originalMaxAge) / HOUR_MS;
      await store.destroy('7');
      await store.set('7', ADA);
      await store.set('8', { cookie: { originalMaxAge: HOUR_MS, expires: new Date(7) } } as SessionData);
      const [revives, renews] = [(await store.get('7')) !== null, (await store.get('8')) !== null];
      return { all, hoursAfterTouch, revives, renews, hasIds: 'ids' in store };
    });
    expect(await Promise.all(results)).toEqual([
      { all: { 7: ADA }, hoursAfterTouch: 2, revives: false, renews: true, hasIds: false },
      { all: [{ ...ADA, id: '7' }], hoursAfterTouch: 1, revives: true, renews: false, hasIds: true },
    ]);
  });
}
