/** A browser acts on the headers of a response, and does not wait for its last byte. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { sessionCountsOf } from '@nest-cluster/core/internal';
import { ClusterSessions } from '@nest-cluster/session';
import { ClusterTestingModule } from '@nest-cluster/testing';
import express, { type Response } from 'express';
import session from 'express-session';
import { Scope } from '../../system/engines/nodes.js';

const scope = Scope.ofEachTest();
let cluster: ClusterTestingModule;

beforeAll(async () => {
  cluster = await ClusterTestingModule.start({
    backend: 'engine',
    nodes: 1,
    module: (node) => ({ imports: [node] }),
  });
  cluster.engine.fault = () => ({ delayMs: 50 });
});
afterAll(() => cluster.close());

it.each<[string, (response: Response) => unknown]>([
  ['a redirect', (response) => response.redirect('/home')],
  ['a body without a length', (response) => response.end('home')],
  [
    'a stream that stays open',
    (response) => {
      response.req.session.save();
      response.write('home');
    },
  ],
])('sends the headers of %s when the login is saved', async (_, respond) => {
  const { store } = cluster.node('node-1');
  const { saved } = sessionCountsOf(store);
  let open: Response | undefined;
  const server = express()
    .use(
      session({ store: new ClusterSessions(store), secret: 'tea', resave: false, saveUninitialized: false }),
    )
    .get('/', (request, response) => {
      Object.assign(request.session, { user: 'ada' });
      respond((open = response));
    })
    .listen(0, '127.0.0.1');
  scope.own(server);
  scope.defer(() => server.closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  const [headers] = (await once(get({ host: '127.0.0.1', port, agent: false }), 'response')) as [
    IncomingMessage,
  ];
  const savedAtHeaders = sessionCountsOf(store).saved - saved;
  open?.end();
  expect(await text(headers)).toMatch(/home$/);
  expect(savedAtHeaders).toBe(1);
});
