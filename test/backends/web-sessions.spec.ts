/** `ClusterSessions` behind the real `express-session` with Passport, and behind `@fastify/session`. */
import { EventEmitter, once } from 'node:events';
import type { Server } from 'node:http';
import { promisify } from 'node:util';
import fastifyCookie from '@fastify/cookie';
import fastifySession from '@fastify/session';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterTestingModule } from '@nest-cluster/testing';
import express from 'express';
import session from 'express-session';
import fastify from 'fastify';
import passport from 'passport';
import request from 'supertest';

const OPTIONS = {
  secret: 'the secret of this test, and of no other',
  saveUninitialized: false,
  cookie: { secure: false, maxAge: 10_000 },
};

const MONTH_MS = 30 * 86_400_000;

const slow = new EventEmitter();

async function holdRequest(data: object, url: string): Promise<void> {
  slow.emit('began');
  await once(slow, 'end');
  if (url.includes('changes')) Object.assign(data, { cart: 1 });
}

async function serveExpress(store: ClusterSessions, resave = false): Promise<Server> {
  const auth = new passport.Passport();
  auth.serializeUser((user, done) => done(null, user));
  auth.deserializeUser<object>((user, done) => done(null, user));
  const server = express()
    .use(session({ ...OPTIONS, store, resave }), auth.session())
    .get('/login', (req, res, next) =>
      req.login({ name: 'ada' }, (error) => (error ? next(error) : res.end())),
    )
    .get('/regenerate', (req, res, next) => req.logout((error) => (error ? next(error) : res.end())))
    .get('/destroy', (req, res, next) => req.session.destroy((error) => (error ? next(error) : res.end())))
    .get('/slow', (req, res) => holdRequest(req.session, req.url).then(() => res.end()))
    .get('/remember', (req, res) => res.json((req.session.cookie.maxAge = MONTH_MS)))
    .get('/fill', (req, res) => res.json(Reflect.set(req.session, 'cart', 2)))
    .get('/cart', (req, res) => res.json({ cart: Reflect.get(req.session, 'cart') as unknown }))
    .get('/me', (req, res) => res.json(req.user ?? {}))
    .listen(0, '127.0.0.1');
  await once(server, 'listening');
  return server;
}

async function serveFastify(store: ClusterSessions): Promise<Server> {
  const app = fastify();
  await app.register(fastifyCookie).register(fastifySession, { ...OPTIONS, store });
  await app
    .get('/login', (req) =>
      req.session.regenerate().then(() => void Object.assign(req.session, { name: 'ada' })),
    )
    .get('/regenerate', (req) => req.session.regenerate())
    .get('/destroy', (req) => req.session.destroy())
    .get('/slow', (req) => holdRequest(req.session, req.url))
    .get('/remember', async (req) => req.session.options({ maxAge: MONTH_MS }))
    .get('/hurry', async (req) => req.session.options({ maxAge: 2_000 }))
    .get('/fill', async (req) => Reflect.set(req.session, 'cart', 2))
    .get('/cart', async (req) => ({ cart: Reflect.get(req.session, 'cart') as unknown }))
    .get('/me', async (req) => ({ name: Reflect.get(req.session, 'name') as unknown }))
    .listen({ port: 0, host: '127.0.0.1' });
  return app.server;
}

describe.each([
  ['express-session with Passport', serveExpress],
  ['express-session with resave', (store: ClusterSessions) => serveExpress(store, true)],
  ['@fastify/session', serveFastify],
])('%s', (_name, serve) => {
  let cluster: ClusterTestingModule;
  let servers: Server[] = [];

  const visit = async (at: number, path: string, cookie = '') =>
    request(servers[at] as Server)
      .get(path)
      .set('cookie', cookie)
      .expect(200);
  const logIn = async (): Promise<string | undefined> =>
    (await visit(0, '/login')).get('Set-Cookie')?.[0]?.split(';')[0];

  beforeAll(async () => {
    cluster = await ClusterTestingModule.start({ time: 'virtual', module: (node) => ({ imports: [node] }) });
    servers = await Promise.all(cluster.nodes.map(({ store }) => serve(new ClusterSessions(store))));
  });

  afterAll(async () => {
    for (const server of servers) await promisify(server.close.bind(server))();
    await cluster.close();
  });

  it('knows a user on each node for as long as requests arrive (Z2)', async () => {
    const cookie = await logIn();
    for (const at of [1, 2, 0]) {
      expect((await visit(at, '/me', cookie)).body).toEqual({ name: 'ada' });
      await cluster.advance(6_000);
    }
    await cluster.advance(6_000);
    expect((await visit(1, '/me', cookie)).body).toEqual({});
  });

  it.each([
    ['/remember', 20_000, '/me', { name: 'ada' }],
    ['/fill', 0, '/cart', { cart: 2 }],
  ])(
    'keeps the change of %s when a request that only reads ends later',
    async (change, laterMs, path, body) => {
      const cookie = await logIn();
      await cluster.advance(2_000);
      const pending = visit(1, '/slow', cookie);
      await once(slow, 'began');
      await visit(2, change, cookie);
      slow.emit('end');
      await pending;
      await cluster.advance(laterMs);
      expect((await visit(0, path, cookie)).body).toEqual(body);
    },
  );

  if (serve === serveFastify)
    it('lets a request that changes nothing else shorten its session', async () => {
      const cookie = await logIn();
      await visit(1, '/hurry', cookie);
      await cluster.advance(5_000);
      expect((await visit(2, '/me', cookie)).body).toEqual({});
    });

  if (serve === serveFastify)
    it('answers several requests with a cookie that has just expired as anonymous', async () => {
      const cookie = await logIn();
      const clock = jest.spyOn(Date, 'now').mockReturnValue(Date.now() + OPTIONS.cookie.maxAge);
      const answers = await Promise.all([0, 1, 2, 0, 1].map((at) => visit(at, '/me', cookie))).finally(() =>
        clock.mockRestore(),
      );
      expect(answers.map(({ body }) => body as unknown)).toEqual([{}, {}, {}, {}, {}]);
    });

  it.each([
    ['/destroy', '/slow'],
    ['/destroy', '/slow?changes'],
    ['/regenerate', '/slow'],
    ['/regenerate', '/slow?changes'],
  ])('keeps the logout by %s when %s ends later (Z1)', async (logout, path) => {
    const cookie = await logIn();
    await cluster.advance(2_000);
    const pending = visit(1, path, cookie);
    await once(slow, 'began');
    await visit(2, logout, cookie);
    slow.emit('end');
    await pending;
    for (const at of [0, 1, 2]) expect((await visit(at, '/me', cookie)).body).toEqual({});
  });
});
