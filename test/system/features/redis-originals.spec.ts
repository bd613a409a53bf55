/** Each adapter answers like the Redis adapter that it replaces, except as the table in its guide says. One spec saves four starts. */
import { Module } from '@nestjs/common';
import { ClusterBus, ClusterModule, ClusterStore } from '@nest-cluster/core';
import { SafeClusterPubSub } from '@nest-cluster/graphql';
import { Scope } from '../engines/nodes.js';
import { describeRedis, startRedis } from '../engines/redis-server.js';
import { startIoApplication } from '../../support/io-application.js';
import { PATIENCE_MS, until } from '../../support/until.js';
import { compareCaches } from '../../features/adapters/cache.js';
import { mapPair, type Setup } from '../../features/adapters/comparison.js';
import { comparePubSubs } from '../../features/adapters/pub-sub.js';
import { compareSessions } from '../../features/adapters/sessions.js';
import { compareSocketAdapters, Gateway } from '../../features/adapters/socket-io.js';
import { compareThrottlers } from '../../features/adapters/throttler.js';

@Module({ imports: [ClusterModule.forRoot()], providers: [SafeClusterPubSub, Gateway] })
class Application {}

describeRedis('beside its original', () => {
  const shared = new Scope();
  const setup = { scope: Scope.ofEachTest() } as Setup;

  beforeAll(async () => {
    setup.url = `redis://127.0.0.1:${shared.own(await startRedis()).port}`;
    setup.startNode = (name) => startIoApplication(Application, { cluster: 'shop', name, engine: setup.url });
    setup.apps = await Promise.all(
      mapPair(['a', 'b'], async (name) => shared.own(await setup.startNode(name))),
    );
    await until('the nodes know each other', () =>
      setup.apps.every(
        (app) => app.get(ClusterStore).ready && app.get(ClusterBus).handlersOf('socket.io').length === 2,
      ),
    );
  }, PATIENCE_MS);
  afterAll(() => shared.close());

  describe('the cache', () => {
    compareCaches(setup);
  });
  describe('the session store', () => {
    compareSessions(setup);
  });
  describe('the throttler storage', () => {
    compareThrottlers(setup);
  });
  describe('the PubSub', () => {
    comparePubSubs(setup);
  });
  describe('the socket.io adapter', () => {
    compareSocketAdapters(setup);
  });
});
