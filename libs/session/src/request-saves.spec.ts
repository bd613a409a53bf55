import { promisify } from 'node:util';
import { ClusterTestingModule } from '@nest-cluster/testing';
import { ClusterSessions } from './index.js';

it.each(['express-session', '@fastify/session'])(
  'keeps the last of the overlapping saves of %s',
  async (library) => {
    const cluster = await ClusterTestingModule.start({
      backend: 'engine',
      time: 'virtual',
      nodes: 1,
      module: (module) => ({ imports: [module] }),
    });
    try {
      const sessions = new ClusterSessions(cluster.nodes[0]!.store);
      const session = {
        cookie: { originalMaxAge: 60_000 },
        isPaying: false,
        regenerate: () => undefined,
        isModified: (): boolean => session.isPaying,
        __fastifySessionMetadata: { generation: 'first' },
      };
      const set = promisify(sessions.set.bind(sessions, 'id', session));
      const save =
        library === 'express-session'
          ? set
          : promisify(sessions.compareAndSet.bind(sessions, 'id', 'first', session));
      await cluster.finish(set());
      const saves = [true, false].map((isPaying) => {
        session.isPaying = isPaying;
        return save();
      });
      await cluster.finish(Promise.all(saves));
      expect(await cluster.finish(promisify(sessions.get.bind(sessions))('id'))).toMatchObject({
        isPaying: false,
      });
    } finally {
      await cluster.close();
    }
  },
);
